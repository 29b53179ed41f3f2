// The disks of the store, and which of them has each blob. The design is in
// docs/internals/disks.md.
#pragma once

#include "cache/disk_id.hpp"
#include "cache/io/store_driver.hpp"

#include <atomic>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace waggle::cache {

/// Thread-safe. No call touches a disk, unless it says so.
class DiskSet {
 public:
  enum class Access : std::uint8_t { none, read, write };

  /// @param home  and all that are added must outlive the object
  explicit DiskSet(StoreDriver& home, bool is_listed = true) { add(home, is_listed); }
  /// @pre its id is count(), and no other thread uses the object yet
  void add(StoreDriver& disk, bool is_listed);

  [[nodiscard]] DiskId count() const { return static_cast<DiskId>(disks_.size()); }
  [[nodiscard]] StoreDriver& at(DiskId disk) const { return *disks_.at(disk).files; }
  [[nodiscard]] StoreDriver& home() const { return at(home_disk); }
  /// Only the disks of cache.disks take new blobs.
  [[nodiscard]] bool is_listed(DiskId disk) const { return disks_.at(disk).is_listed; }
  void set_access(DiskId disk, Access access) { disks_.at(disk).access = access; }
  [[nodiscard]] Access access(DiskId disk) const { return disks_.at(disk).access; }

  /// Where the blob's file lies. With one disk, that is where it would lie.
  [[nodiscard]] std::optional<DiskId> find(const Digest& digest) const;
  /// The same, or else the data directory, which keeps the sidecars of blobs without a file.
  [[nodiscard]] StoreDriver& of(const Digest& digest) const {
    return at(find(digest).value_or(home_disk));
  }
  [[nodiscard]] std::string path_of(const Digest& digest) const {
    return of(digest).paths().blob(digest);
  }
  /// Where the file lies that was set aside, or else of().
  [[nodiscard]] StoreDriver& of_damaged(const Digest& digest) const;

  /// @return the other disk that had the blob until now
  std::optional<DiskId> place(const Digest& digest, DiskId disk);
  void forget(const Digest& digest);
  void place_damaged(const Digest& digest, DiskId disk);
  void forget_damaged(const Digest& digest);
  void forget_disk(DiskId disk);

  /// Enters what scans have found, and merges them. Of several copies of a blob, one that is known
  /// wins, then the largest, one on a listed disk, and the newest.
  /// @param scans  by disk  @param surplus  gets the other copies, and partials of complete blobs
  [[nodiscard]] Recovered merge(std::vector<Recovered> scans, Recovered& surplus);

  /// Reads the blob's disk. Errors: as StoreDriver::open_blob().
  [[nodiscard]] Result<BlobHandle> open_blob(const Digest& digest) const {
    const auto disk = find(digest);
    if (!disk) return CacheError::not_found;
    return at(*disk).open_blob(digest);
  }
  /// These two read the blob's disk; for a blob without a file, all readable disks.
  [[nodiscard]] Result<MidstateList> read_midstates(const Digest& digest) const;
  [[nodiscard]] std::optional<std::uint64_t> proven_size(const Digest& digest) const;

 private:
  struct Disk {
    StoreDriver* files = nullptr;
    bool is_listed = true;
    std::atomic<Access> access = Access::write;
  };
  using Places = std::unordered_map<Digest, DiskId>;

  /// The disks that may have the blob's sidecar.
  [[nodiscard]] std::vector<StoreDriver*> sidecar_disks(const Digest& digest) const;

  std::deque<Disk> disks_;
  mutable std::mutex mutex_;  // guards the next two, which stay empty with one disk
  Places blobs_;
  Places damaged_;
};

}  // namespace waggle::cache
