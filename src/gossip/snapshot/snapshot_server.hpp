// The serving side of a snapshot: cuts this node's index and names into parts for a joining member.
// Format: docs/internals/wire-announcements.md.
#pragma once

#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/replica/replica_set.hpp"
#include "gossip/snapshot/snapshot_wire.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::gossip {

/// Keeps no state per requester: each part shows the index at the time of its request.
class SnapshotServer {
 public:
  /// @param part_bytes  limit on the packed entries of one part
  /// @param replicas, stats  must outlive the object
  SnapshotServer(TimePoint now, std::size_t part_bytes, const ReplicaSet& replicas,
                 AnnouncementStats& stats);

  /// The part at the requested cursor, covering the live origins with complete sets. Each part
  /// costs a pass over the index, so requests beyond limits::snapshot_parts_served_per_second get
  /// nullopt.
  [[nodiscard]] std::optional<SnapshotPart> serve(TimePoint now, const SnapshotPull& request);

 private:
  /// Fills the part's origin table. Returns the table row of each node slot.
  [[nodiscard]] std::vector<std::uint16_t> add_table(SnapshotPart& part) const;
  void add_entries(SnapshotPart& part, const std::vector<std::uint16_t>& row_of_slot) const;
  void add_names(SnapshotPart& part) const;

  std::size_t part_bytes_;
  const ReplicaSet& replicas_;
  AnnouncementStats& stats_;
  TokenBucket served_parts_;
};

}  // namespace waggle::gossip
