// A disk that has worked before never stops the start. A new one must work, so that a typo shows.
#include "node/store/data_store_driver.hpp"

#include "config/disk_entries.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

using cache::DiskId;

static_assert(disk_entries_max == cache::listed_disks_max);

bool is_same_directory(const std::string& one, const std::string& other) {
  std::error_code ignored;
  return one == other || std::filesystem::equivalent(one, other, ignored);
}

}  // namespace

DataStore::DataStore(const boost::asio::any_io_executor& executor, const ConfigResult& config)
    : limits_(config.config.cache), writer_(executor) {
  const std::string& data_dir = config.config.node.data_dir;
  auto files = cache::StoreDriver::open(data_dir, WatchedFileOps::of(cache::home_disk));
  if (!files)
    fail_key(config, "node.data_dir", "cannot use " + data_dir + ": " + files.error().message());
  if (const auto disk = (*files)->disk_stats(); !disk) {
    throw StartError(1, "cannot read the size of the file system of " + data_dir + ": " +
                            disk.error().message());
  }
  stores_.push_back(*std::move(files));
  const auto point = missing_mount_of(data_dir);
  if (point) {
    logger(LogModule::cache)
        .error(
            "{} is in /etc/fstab but not mounted, so {} lies on another disk; run `waggle doctor`",
            *point, data_dir);
  }
  known_ = std::make_unique<KnownDisks>(data_dir);
  const auto is_home = std::bind_front(is_same_directory, data_dir);
  // Without its disk, the data directory takes blobs only if nothing else can.
  const bool is_listed = std::ranges::all_of(limits_.disks, is_home) ||
                         (!point && std::ranges::any_of(limits_.disks, is_home));
  disks_ = std::make_unique<cache::DiskSet>(*stores_.front(), is_listed);
  watches_.push_back(std::make_unique<DiskWatch>(executor, *stores_.front(), *known_, is_listed));
  for (const std::string& path : limits_.disks) {
    if (!is_home(path)) add_disk(path, true);
  }
  for (const auto& [path, disk] : known_->all()) {
    if (std::ranges::contains(limits_.disks, path)) continue;
    const bool is_renamed =
        is_home(path) ||
        std::ranges::any_of(limits_.disks, std::bind_front(is_same_directory, path));
    if (is_renamed) known_->set(path, std::nullopt);
    if (!is_renamed && stores_.size() < cache::disks_max) add_disk(path, false);
  }
  open_disks(config);
}

void DataStore::add_disk(const std::string& path, bool is_listed) {
  const auto disk = static_cast<DiskId>(stores_.size());
  stores_.push_back(cache::StoreDriver::of_disk(path, disk, WatchedFileOps::of(disk)));
  disks_->add(*stores_.back(), is_listed);
  watches_.push_back(
      std::make_unique<DiskWatch>(writer_.executor(), *stores_.back(), *known_, is_listed));
}

void DataStore::open_disks(const ConfigResult& config) {
  if (disks_->count() > 1) known_->load_id();
  const KnownDiskMap earlier = known_->all();
  scans_.resize(stores_.size());
  for (DiskId disk = 1; disk < disks_->count(); ++disk) watches_[disk]->begin_open();
  for (DiskId disk = 1; disk < disks_->count(); ++disk) {
    const std::string& path = stores_[disk]->data_dir();
    DiskProbeResult opened = watches_[disk]->end_open();
    if (opened.found) scans_[disk] = *std::move(opened.found);
    if (!disks_->is_listed(disk)) continue;
    const std::string refusal = "cannot use " + path + ": " + opened.problem;
    if (opened.is_taken)
      fail_key(config, "cache.disks", refusal + "; give each node a directory of its own");
    if (opened.state <= DiskState::full || earlier.contains(path) || opened.has_foreign_blobs ||
        missing_mount_of(path))
      continue;
    known_->set(path, std::nullopt);
    fail_key(config, "cache.disks",
             refusal +
                 "; waggled's user must be able to write there, which under systemd also needs "
                 "ReadWritePaths=");
  }
}

std::vector<cache::Recovered> DataStore::take_scans() {
  auto found = files().recover();
  if (!found)
    throw StartError(1, "cannot read the cache in node.data_dir: " + found.error().message());
  scans_.front() = *std::move(found);
  return std::move(scans_);
}

std::vector<DiskConfig> DataStore::disk_configs() const {
  std::vector<DiskConfig> configs;
  for (DiskId disk = 0; disk < disks_->count(); ++disk)
    configs.push_back(
        {limits_.min_free.resolve(watches_[disk]->size().total_bytes), disks_->is_listed(disk)});
  return configs;
}

std::vector<DiskId> DataStore::sharers_of(DiskId disk) const {
  const std::uint64_t device = watches_[disk]->size().device;
  std::vector<DiskId> sharers;
  for (DiskId other = 0; other < disks_->count(); ++other) {
    const bool shares = device != 0 && watches_[other]->size().device == device &&
                        watches_[other]->status().is_readable();
    if (other == disk || (shares && disks_->is_listed(other))) sharers.push_back(other);
  }
  return sharers;
}

std::uint64_t DataStore::total_bytes() const {
  std::uint64_t bytes = 0;
  for (DiskId disk = 0; disk < disks_->count(); ++disk) {
    if (disks_->is_listed(disk) && sharers_of(disk).front() == disk)
      bytes += watches_[disk]->size().total_bytes;
  }
  return bytes;
}

std::uint64_t DataStore::free_bytes() const {
  std::uint64_t bytes = 0;
  for (DiskId disk = 0; disk < disks_->count(); ++disk) {
    const bool is_there = disks_->count() == 1 || watches_[disk]->status().is_readable();
    if (is_there && disks_->is_listed(disk) && sharers_of(disk).front() == disk)
      bytes += watches_[disk]->size().free_bytes;
  }
  return bytes;
}

std::uint64_t DataStore::free_share_of(DiskId disk) const {
  const DiskSize& size = watches_.at(disk)->size();
  const std::uint64_t reserve =
      std::min(size.free_bytes, limits_.min_free.resolve(size.total_bytes));
  return reserve + (size.free_bytes - reserve) / sharers_of(disk).size();
}

}  // namespace waggle::node
