// The data directory and the other disks: the blob store, the writer of the small files, and a
// watch on each disk.
#pragma once

#include "cache/io/disk_set_driver.hpp"
#include "config/config.hpp"
#include "node/core/disk_spaces.hpp"
#include "node/store/disk_watch_driver.hpp"
#include "node/system/state_writer_driver.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

class DataStore {
 public:
  /// Opens and locks the data directory and the disks, and scans those. Throws StartError.
  DataStore(const boost::asio::any_io_executor& executor, const ConfigResult& config);

  /// Of the data directory.
  [[nodiscard]] cache::StoreDriver& files() { return disks_->home(); }
  [[nodiscard]] cache::DiskSet& disks() { return *disks_; }
  [[nodiscard]] StateWriter& writer() { return writer_; }
  [[nodiscard]] DiskWatch& watch(cache::DiskId disk) { return *watches_.at(disk); }
  /// What each disk held when it was opened; the data directory is scanned now. Call it once.
  /// Throws StartError.
  [[nodiscard]] std::vector<cache::Recovered> take_scans();

  /// The next start does not look at this unlisted disk.
  void forget(cache::DiskId disk) { known_->set(stores_.at(disk)->data_dir(), std::nullopt); }

  [[nodiscard]] std::vector<DiskConfig> disk_configs() const;
  [[nodiscard]] std::uint64_t quota_bytes() const {
    return limits_.max_bytes.resolve(total_bytes());
  }
  /// Of the listed disks. A missing one counts with the size that it had.
  [[nodiscard]] std::uint64_t total_bytes() const;
  [[nodiscard]] std::uint64_t free_bytes() const;
  /// Disks on one file system get equal parts of what it has beyond cache.min_free.
  [[nodiscard]] std::uint64_t free_share_of(cache::DiskId disk) const;

 private:
  void add_disk(const std::string& path, bool is_listed);
  void open_disks(const ConfigResult& config);
  /// The listed disks on this one's file system.
  [[nodiscard]] std::vector<cache::DiskId> sharers_of(cache::DiskId disk) const;

  Config::Cache limits_;
  std::vector<std::unique_ptr<cache::StoreDriver>> stores_;
  std::unique_ptr<cache::DiskSet> disks_;
  std::unique_ptr<KnownDisks> known_;
  std::vector<cache::Recovered> scans_;
  StateWriter writer_;
  std::vector<std::unique_ptr<DiskWatch>> watches_;
};

}  // namespace waggle::node
