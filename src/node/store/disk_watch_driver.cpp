// A probe reads or writes one block past the page cache, so it reaches the device without a sync.
#include "node/store/disk_watch_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/io/detached_thread_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <sys/syscall.h>
#include <unistd.h>
#include <array>
#include <atomic>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

namespace waggle::node {
namespace {

class WatchedFileOps final : public cache::PosixFileOps {
 public:
  Result<void> sync(int file) override { return counted(PosixFileOps::sync(file)); }
  Result<void> write_back(int file, std::uint64_t offset, std::uint64_t size, bool waits) override {
    const auto result = PosixFileOps::write_back(file, offset, size, waits);
    return waits ? counted(result) : result;
  }
  void close(int file) override {
    static thread_local const bool is_main_thread = ::syscall(SYS_gettid) == ::getpid();
    struct stat status {};
    if (!is_main_thread || ::fstat(file, &status) != 0 || status.st_nlink > 0)
      return PosixFileOps::close(file);
    try {
      run_detached([file] { ::close(file); });
    } catch (const std::system_error&) {
      PosixFileOps::close(file);
    }
  }
  [[nodiscard]] std::uint64_t sync_count() const { return sync_count_; }

 private:
  Result<void> counted(Result<void> result) {
    ++sync_count_;
    return result;
  }

  std::atomic<std::uint64_t> sync_count_ = 0;
};

WatchedFileOps& the_watched_file_ops() {
  static WatchedFileOps ops;
  return ops;
}

Result<void> transfer_block(const std::string& path, bool writes) {
  constexpr std::size_t block_bytes = 4096;
  alignas(block_bytes) std::array<std::byte, block_bytes> block{};
  const int flags = O_CLOEXEC | (writes ? O_WRONLY | O_CREAT : O_RDONLY);
  for (const int mode : {O_DIRECT, 0}) {
    const Descriptor file(::open(path.c_str(), flags | mode, 0600));
    if (file.is_open() && (writes ? ::write(file.get(), block.data(), block.size())
                                  : ::read(file.get(), block.data(), block.size())) >= 0)
      return {};
    if (errno != EINVAL || mode == 0) return last_system_error();
  }
  return {};
}

struct DiskProbeResult {
  Result<void> transferred;
  std::optional<std::uint64_t> free_bytes{};
  bool lacks_inodes = false;
};

/// A download takes a directory and three files.
constexpr std::uint64_t inodes_min = 4;

DiskProbeResult run_disk_probe(cache::StoreDriver& store, DiskHealth::Probe probe) {
  if (probe == DiskHealth::Probe::read) {
    const auto read = transfer_block(store.data_dir() + "/identity", false);
    return {read.error().value() == ENOENT ? Result<void>() : read};
  }
  const std::string path = store.data_dir() + "/disk-probe";
  DiskProbeResult result{transfer_block(path, true)};
  if (result.transferred.error().value() == ENOENT && store.restore_layout())
    result.transferred = transfer_block(path, true);
  struct statvfs disk {};
  if (::statvfs(store.data_dir().c_str(), &disk) != 0) return result;
  result.free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  result.lacks_inodes = result.transferred && disk.f_files > 0 && disk.f_favail < inodes_min;
  return result;
}

std::optional<DiskState> disk_state_of(DiskHealth::Probe probe, boost::system::error_code error) {
  if (!error) return DiskState::healthy;
  if (error.value() == EMFILE || error.value() == ENFILE || error.value() == ENOMEM)
    return std::nullopt;
  if (probe == DiskHealth::Probe::read) return DiskState::failed;
  if (is_disk_full(error)) return DiskState::full;
  return is_read_only(error) || error.value() == EACCES ? DiskState::read_only : DiskState::failed;
}

}  // namespace

cache::FileOps& watched_file_ops() { return the_watched_file_ops(); }

DiskWatch::DiskWatch(const boost::asio::any_io_executor& executor, cache::StoreDriver& store,
                     std::uint64_t free_bytes)
    : store_(store), free_bytes_(free_bytes), timer_(executor) {}

DiskWatch::~DiskWatch() {
  *alive_ = false;
  threads_.join();
}

void DiskWatch::start(std::function<void(const DiskStatus&)> on_change) {
  on_change_ = std::move(on_change);
  tick();
}

void DiskWatch::tick() {
  const std::uint64_t sync_count = the_watched_file_ops().sync_count();
  health_.handle_tick(std::exchange(sync_count_, sync_count) != sync_count);
  drain();
  timer_.expires_after(DiskHealth::tick_period);
  on_timer(timer_, [this, alive = alive_](boost::system::error_code canceled) {
    if (!canceled && *alive) tick();
  });
}

void DiskWatch::drain() {
  while (const auto probe = health_.poll_probe()) {
    post_task(threads_, [this, alive = alive_, executor = timer_.get_executor(), probe = *probe] {
      post_task(executor, [this, alive, probe, result = run_disk_probe(store_, probe)] {
        if (!*alive) return;
        const auto error = result.transferred.error();
        free_bytes_ = result.free_bytes.value_or(free_bytes_);
        if (result.free_bytes && on_measured_) on_measured_(free_bytes_);
        if (result.lacks_inodes) {
          health_.handle_result(probe, DiskState::full, "no inodes are free");
        } else {
          health_.handle_result(probe, disk_state_of(probe, error), error ? error.message() : "");
        }
        drain();
      });
    });
  }
  if (DiskStatus status = health_.status(); status != reported_) {
    reported_ = std::move(status);
    on_change_(reported_);
  }
}

}  // namespace waggle::node
