// One disk of the store as its watch sees it: probes it, and takes it into use when it is there.
// Design: docs/internals/disks.md.
#pragma once

#include "cache/io/store_driver.hpp"
#include "node/core/disk_health.hpp"
#include "node/settings/known_disks_driver.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace waggle::node {

/// The system's file operations for one disk. They count completed syncs and looks, and the main
/// thread leaves it to another to close a deleted file, which writes to the disk.
class WatchedFileOps final : public cache::PosixFileOps {
 public:
  /// They last as long as the process, because a handle may outlive the store.
  [[nodiscard]] static WatchedFileOps& of(cache::DiskId disk);

  Result<void> sync(int file) override;
  Result<void> write_back(int file, std::uint64_t offset, std::uint64_t size, bool waits) override;
  Result<cache::FileStat> stat(const std::string& path) override;
  void close(int file) override;
  [[nodiscard]] std::uint64_t sync_count() const { return sync_count_; }
  [[nodiscard]] std::uint64_t stat_count() const { return stat_count_; }

 private:
  std::atomic<std::uint64_t> sync_count_ = 0;
  std::atomic<std::uint64_t> stat_count_ = 0;
};

struct DiskSize {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t device = 0;  ///< 0 if it has not been measured
};

struct DiskProbeResult {
  std::optional<DiskState> state;  ///< as for DiskHealth::handle_result()
  std::string problem{};
  std::optional<DiskSize> size{};
  std::optional<cache::Recovered> found{};  ///< the disk has been taken into use, and has this
  bool is_taken = false;                    ///< by another node
  bool has_foreign_blobs = false;
};

/// Thread-safe. Its calls block, and may never return.
class ProbedDisk {
 public:
  /// @param files, known  must outlive the object
  ProbedDisk(cache::StoreDriver& files, KnownDisks& known, bool is_listed)
      : files_(files), known_(known), is_listed_(is_listed), is_in_use_(is_home()) {}

  [[nodiscard]] DiskProbeResult probe(DiskHealth::Probe probe);
  /// A write probe that may also delete what crashes have left. @pre no file is being written
  [[nodiscard]] DiskProbeResult open();
  /// The node has dropped the disk's blobs, so the next write probe looks for them. Never blocks.
  void forget() { is_in_use_ = false; }
  /// Of the file system; nullopt if it does not answer.
  [[nodiscard]] std::optional<DiskSize> measure() const;

 private:
  [[nodiscard]] bool is_home() const { return files_.disk() == cache::home_disk; }
  [[nodiscard]] const std::string& path() const { return files_.data_dir(); }
  /// A disk that is no longer listed is not written or locked, so that it can be taken away.
  [[nodiscard]] bool is_retired() const { return !is_home() && !is_listed_; }
  [[nodiscard]] DiskProbeResult probe_writes();
  [[nodiscard]] Result<bool> is_in_place();
  [[nodiscard]] DiskProbeResult take_into_use(bool may_clean);
  /// Checks the path, and locks it. @return the state for writes, or why it cannot be used
  [[nodiscard]] DiskProbeResult attach();

  cache::StoreDriver& files_;
  KnownDisks& known_;
  const bool is_listed_;
  std::atomic<bool> is_in_use_;
  std::mutex write_probe_mutex_;  // guards the next
  std::uint64_t device_ = 0;      ///< when it was taken into use
};

}  // namespace waggle::node
