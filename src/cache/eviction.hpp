// Which copies go when room is needed: least recently used first, within quota and minimum free
// space. A pure policy over the catalog; the node deletes the victims and tells the catalog.
#pragma once

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "cache/catalog.hpp"

#include <cstdint>
#include <functional>
#include <vector>

namespace waggle::cache {

struct EvictionConfig {
  std::uint64_t min_free_bytes =
      0;                    ///< the file system keeps at least this much free, whoever filled it
  DiskId disk = home_disk;  ///< whose free space the calls get; the quota is that of all disks
};

struct Victim {
  CopyKey copy;
  std::uint64_t bytes = 0;  ///< freed by deleting it
  bool keeper = false;      ///< announce DROP and wait one anti-entropy round before deleting it
  bool operator==(const Victim&) const = default;
};

struct RoomDecision {
  bool possible = false;        ///< false: not even all victims would do; stream without storing
  std::vector<Victim> victims;  ///< delete in this order; oldest first within a class
};

/// True for digests that this node keeps for the cluster: one of the two live holders ranked first
/// by HRW.
using KeeperTest = std::function<bool(const Digest&)>;

/// What room is made for.
struct Newcomer {
  CopyKind kind = CopyKind::ordinary;
  TimePoint now{};
  std::uint64_t other_open_bytes = 0;  ///< of segments that are still being written
};

/// A segment displaces other segments, and ordinary blobs only if they are idle or the segments
/// have less than their share. Duplicates and unread uploads displace only each other, and
/// redundant or idle copies.
///
/// Order: redundant blobs (another store here has them) and unread uploads, duplicates, then blobs
/// and idle partials by age, keepers, and last the descriptions of pinned objects. Never: copies in
/// use (readers, active swarms), pinned blobs and those on fixed disks. Ties go by key.
/// Deterministic.
class Eviction {
 public:
  /// make_room() drops abandoned downloads beyond this count, so that they never fill the store's
  /// limit. The margin is for those whose files are still being deleted.
  static constexpr std::size_t partials_kept = limits::partials_max - limits::swarms_max;

  static constexpr Duration idle_after = std::chrono::hours(24);
  static constexpr std::uint64_t segment_share_percent = 10;  ///< of the room beside pinned blobs

  explicit Eviction(const EvictionConfig& config) : config_(config) {}

  /// What must go so that `bytes` more can be begun now: quota and minimum free space both hold
  /// when everything reserved is written. Possible with no victims when there is room. When it is
  /// not possible no victims are named: deleting some of them would help nobody.
  /// @param spare  a copy that must stay although it is idle: the partial about to be resumed
  /// Cost: one step and one keeper test per copy passed. Pinned blobs cost nothing.
  [[nodiscard]] RoomDecision make_room(const Catalog& catalog, std::uint64_t bytes,
                                       std::uint64_t disk_free_bytes, const KeeperTest& is_keeper,
                                       const CopyKey* spare = nullptr,
                                       const Newcomer& newcomer = {}) const;

  /// Upkeep: what must go because the quota shrank or others filled the disk. Names victims even
  /// when they are not enough, since each brings the node closer to its limits.
  [[nodiscard]] RoomDecision relieve(const Catalog& catalog, std::uint64_t disk_free_bytes,
                                     const KeeperTest& is_keeper) const;

 private:
  struct Shortage {
    std::uint64_t of_quota = 0;
    std::uint64_t of_disk = 0;
  };
  [[nodiscard]] RoomDecision choose(const Catalog& catalog, Shortage needed,
                                    const KeeperTest& is_keeper, const CopyKey* spare,
                                    const Newcomer& newcomer) const;
  [[nodiscard]] Shortage shortage(const Catalog& catalog, std::uint64_t bytes,
                                  std::uint64_t disk_free_bytes) const;
  EvictionConfig config_;
};

}  // namespace waggle::cache
