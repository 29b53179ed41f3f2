// The space and the state of each disk of the cache, and the choice of the disk for a new blob. A
// part of Inventory. The design is in docs/internals/disks.md.
#pragma once

#include "base/tally.hpp"
#include "cache/eviction.hpp"
#include "node/core/disk_health.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::node {

struct DiskConfig {
  std::uint64_t min_free_bytes = 0;
  bool is_listed = true;  ///< takes new blobs
};

class DiskSpaces {
 public:
  /// @param catalog  must outlive the object  @pre `disks` has as many as the catalog
  DiskSpaces(const std::vector<DiskConfig>& disks, const cache::Catalog& catalog);

  void set_min_free(cache::DiskId disk, std::uint64_t bytes) {
    disks_.at(disk).min_free_bytes = bytes;
  }
  void set_status(cache::DiskId disk, const DiskStatus& status);
  /// A write has failed. The disk is the last choice until probes have had time to judge it.
  void suspect(cache::DiskId disk) { disks_.at(disk).doubts = 2; }
  [[nodiscard]] bool is_suspect(cache::DiskId disk) const {
    return count() > 1 && disks_.at(disk).doubts > 0;
  }
  /// True if a disk is suspect, and another has room for so many bytes.
  [[nodiscard]] bool has_substitute(std::uint64_t bytes) const;
  /// Reports the file system's free space, as measured just now.
  /// @param evictions  a count that grows with each eviction
  void measured(cache::DiskId disk, std::uint64_t free_bytes, std::uint64_t evictions);

  // The files of mounts. They are taken to lie on the listed disks in equal parts, until those are
  // measured again.
  void taken(std::uint64_t bytes);
  void returned(std::uint64_t bytes);
  /// Returned bytes have left the disk. Until then, a measurement does not count them as a loss.
  void deleted(std::uint64_t bytes);
  /// So many of the taken bytes may not be written yet, so a measurement does not return them.
  void set_unwritten(std::uint64_t bytes);
  /// The next measurement sees all that was taken and is not unwritten now.
  void assume_written();

  /// Bytes of new blobs that take space on the disk, but are not in the catalog yet.
  [[nodiscard]] Tally::Share add_uncommitted(cache::DiskId disk, std::uint64_t bytes) {
    return disks_.at(disk).uncommitted.take(bytes);
  }
  /// Counts a writer that is no download in the disk's load.
  [[nodiscard]] Tally::Share add_writer(cache::DiskId disk) {
    return disks_.at(disk).writers.take(1);
  }

  [[nodiscard]] cache::DiskId count() const { return static_cast<cache::DiskId>(disks_.size()); }
  [[nodiscard]] bool is_listed(cache::DiskId disk) const { return disks_.at(disk).is_listed; }
  [[nodiscard]] bool takes_blobs(cache::DiskId disk) const {
    return status_.is_writable() && is_listed(disk) && status_of(disk).is_writable();
  }
  [[nodiscard]] const DiskStatus& status_of(cache::DiskId disk) const {
    return disks_.at(disk).status;
  }
  /// With several disks: writable if the data directory and a listed disk are. It is then always
  /// readable, because the blobs of an unreadable disk leave the catalog.
  [[nodiscard]] const DiskStatus& status() const { return status_; }
  /// The disk's state, which is also `full` if no eviction can restore the minimum free space.
  [[nodiscard]] DiskState state_of(cache::DiskId disk) const;
  [[nodiscard]] std::uint64_t min_free_bytes(cache::DiskId disk) const {
    return disks_.at(disk).min_free_bytes;
  }
  [[nodiscard]] cache::Eviction eviction_of(cache::DiskId disk) const {
    return cache::Eviction({min_free_bytes(disk), disk});
  }
  [[nodiscard]] std::uint64_t uncommitted_bytes() const;
  /// @param written_bytes  uncommitted ones that count as free, because the caller asks for them
  [[nodiscard]] std::uint64_t free_bytes(cache::DiskId disk, std::uint64_t written_bytes = 0) const;
  /// What new blobs could take without an eviction.
  [[nodiscard]] std::uint64_t spare_bytes(cache::DiskId disk) const;
  [[nodiscard]] std::uint64_t spare_bytes() const;
  /// The same if everything evictable were evicted.
  [[nodiscard]] std::uint64_t room_bytes(cache::DiskId disk) const;
  [[nodiscard]] std::uint64_t room_bytes() const;
  /// The most that one disk has of it.
  [[nodiscard]] std::uint64_t largest_room_bytes() const;

  /// The disks that take blobs, the best one for `bytes` first: it needs no eviction, has the
  /// fewest writers, and has the most space or else the oldest copy.
  [[nodiscard]] std::vector<cache::DiskId> candidates(std::uint64_t bytes) const;

 private:
  struct Disk {
    std::uint64_t min_free_bytes = 0;
    bool is_listed = true;
    DiskStatus status{};
    unsigned doubts = 0;  ///< measurements until it is no longer suspect
    /// Free, or taken by the cache. Unlike the free space, writes and evictions do not change it.
    std::uint64_t space_bytes = 0;
    /// At the last measurement: its own result for that space, and the count of evictions.
    std::uint64_t measured_space_bytes = 0;
    std::uint64_t measured_evictions = 0;
    std::uint64_t unwritten_bytes = 0;
    std::uint64_t unwritten_bytes_max = 0;  ///< since the last measurement
    std::uint64_t undeleted_bytes = 0;      ///< returned, but the next measurement may see them
    std::uint64_t deleted_bytes = 0;        ///< of those, since the last measurement
    Tally uncommitted{};
    Tally writers{};
  };

  /// For each disk, how many copies are evicted before its first.
  [[nodiscard]] std::vector<std::size_t> eviction_turns() const;

  const cache::Catalog& catalog_;
  std::vector<Disk> disks_;
  std::vector<cache::DiskId> listed_;
  DiskStatus status_;
};

}  // namespace waggle::node
