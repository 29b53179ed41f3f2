// A disk whose blobs were dropped counts as unreadable until a scan has found them again.
#include "node/store/disk_watch_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <sstream>
#include <utility>

namespace waggle::node {
namespace {

constexpr auto open_stall_max = std::chrono::seconds(6);
constexpr std::uint64_t busy_bytes_per_tick_min = 256 * limits::KiB;

/// From the kernel's counters, without touching the device. nullopt if it is no block device.
std::optional<std::uint64_t> bytes_written_to(std::uint64_t device) {
  constexpr int sectors_field = 7;
  constexpr std::uint64_t sector_bytes = 512;
  const auto counters = read_file(
      fmt::format("/sys/dev/block/{}:{}/stat", major(device), minor(device)), limits::KiB);
  std::istringstream fields(counters ? *counters : "");
  std::uint64_t sectors = 0;
  for (int field = 0; field < sectors_field; ++field) fields >> sectors;
  return fields ? std::optional(sectors * sector_bytes) : std::nullopt;
}

}  // namespace

DiskWatch::DiskWatch(const boost::asio::any_io_executor& executor, cache::StoreDriver& files,
                     KnownDisks& known, bool is_listed)
    : disk_(files, known, is_listed), ops_(WatchedFileOps::of(files.disk())), timer_(executor) {
  if (files.disk() == cache::home_disk) size_ = disk_.measure().value_or(DiskSize());
  if (const auto earlier = known.find(files.data_dir()); earlier && size_.device == 0)
    size_.total_bytes = earlier->total_bytes;
}

DiskWatch::~DiskWatch() {
  *alive_ = false;
  threads_.join();
}

void DiskWatch::begin_open() {
  const auto result = std::make_shared<std::promise<DiskProbeResult>>();
  opened_ = result->get_future();
  post_task(threads_, [this, result] { result->set_value(disk_.open()); });
}

DiskProbeResult DiskWatch::end_open() {
  DiskProbeResult result{DiskState::failed, "it does not answer"};
  for (std::optional<std::uint64_t> count; count != ops_.stat_count();) {
    count = ops_.stat_count();
    if (opened_.wait_for(open_stall_max) != std::future_status::ready) continue;
    result = opened_.get();
    break;
  }
  size_ = result.size.value_or(size_);
  is_in_catalog_ = result.found.has_value();
  health_ = DiskHealth(result.state.value_or(DiskState::failed), result.problem);
  reported_ = health_.status();
  if (!is_in_catalog_ && reported_.is_readable()) reported_.reads = DiskState::failed;
  return result;
}

void DiskWatch::start(Callbacks callbacks) {
  callbacks_ = std::move(callbacks);
  tick();
}

void DiskWatch::tick() {
  const std::uint64_t sync_count = ops_.sync_count();
  const bool has_synced = std::exchange(sync_count_, sync_count) != sync_count;
  // Behind a long queue, no sync ends for seconds although the device works at its full rate.
  const auto written = health_.is_waiting() ? bytes_written_to(size_.device) : std::nullopt;
  const auto before = std::exchange(written_bytes_, written);
  health_.handle_tick(has_synced ||
                      (written && before && *written - *before >= busy_bytes_per_tick_min));
  drain();
  timer_.expires_after(DiskHealth::tick_period);
  on_timer(timer_, [this, alive = alive_](boost::system::error_code canceled) {
    if (!canceled && *alive) tick();
  });
}

void DiskWatch::handle(DiskHealth::Probe probe, DiskProbeResult result) {
  size_ = result.size.value_or(size_);
  if (result.found) found_ = std::move(result.found);
  // A scan that nobody waited for, or that is outdated, must be repeated.
  if (probe == DiskHealth::Probe::write && result.state >= DiskState::failed) found_.reset();
  if (probe == DiskHealth::Probe::write && !is_in_catalog_ && !found_) disk_.forget();
  if (result.size && is_in_catalog_) callbacks_.measured();
  health_.handle_result(probe, result.state, std::move(result.problem));
  drain();
}

void DiskWatch::drain() {
  while (const auto probe = health_.poll_probe()) {
    post_task(threads_, [this, alive = alive_, executor = timer_.get_executor(), probe = *probe] {
      post_task(executor, [this, alive, probe, result = disk_.probe(probe)]() mutable {
        if (*alive) handle(probe, std::move(result));
      });
    });
  }
  DiskStatus status = health_.status();
  if (!status.is_readable() && callbacks_.found) is_in_catalog_ = false;
  if (status.is_readable() && !is_in_catalog_ && !found_) {
    // A disk that cannot be scanned has failed, whatever its last probe said.
    status.reads = DiskState::failed;
    if (status.state < DiskState::hung) return;
  }
  if (status != reported_) callbacks_.changed(reported_ = std::move(status));
  if (!found_ || !reported_.is_readable()) return;
  is_in_catalog_ = true;
  callbacks_.found(*std::exchange(found_, std::nullopt));
  callbacks_.measured();
}

}  // namespace waggle::node
