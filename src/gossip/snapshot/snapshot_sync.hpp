// Joining a large cluster: decides when to import a member's whole index instead of one set per
// origin, and runs that import (snapshot_import.hpp).
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/announce/relay_plan.hpp"
#include "gossip/replica/replica_set.hpp"
#include "gossip/snapshot/snapshot_import.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace waggle::gossip {

/// At most one import runs at a time. After a failed or partly wrong import, none starts for
/// limits::snapshot_pause.
class SnapshotSync {
 public:
  /// A snapshot costs as much as all sets together. It pays off when the set of at least one member
  /// in this many is missing.
  static constexpr std::size_t missing_share = 8;

  /// What the caller has to do after a step of the import.
  struct Progress {
    /// Origins that the import took over: their set pulls are obsolete.
    std::vector<NodeId> covered;
    /// The import was given up: anti-entropy has to fetch the sets.
    bool failed = false;
    /// Set when the import finished: the member to reconcile with next.
    std::optional<NodeId> next_peer;
    /// Origins whose imported set did not match its hash: to be pulled from `next_peer`.
    std::vector<NodeId> mismatched;
  };

  /// @param members  the live members, among which a failing server is replaced at random
  /// @param members, outbox, prng, stats  must outlive the object
  SnapshotSync(TimePoint now, const RelayPlan& members, Outbox& outbox, Prng& prng,
               AnnouncementStats& stats);

  /// The running import, or null.
  [[nodiscard]] const SnapshotImport* running() const { return import_.get(); }
  /// True if an import may start and beats pulling `sets` one by one: more than
  /// limits::set_pulls_max of them are entirely unknown, and missing_share is reached.
  [[nodiscard]] bool is_worthwhile(TimePoint now, const ReplicaSet& replicas,
                                   std::span<const NodeId> sets) const;
  /// @pre no import is running
  [[nodiscard]] Progress start(TimePoint now, ReplicaSet& replicas, const NodeId& server);

  [[nodiscard]] Progress handle_part(TimePoint now, ReplicaSet& replicas, const NodeId& from,
                                     const SnapshotPart& part);
  /// Handles SNAPSHOT_NONE by switching to another server.
  [[nodiscard]] Progress handle_refusal(TimePoint now, ReplicaSet& replicas, const NodeId& from);
  [[nodiscard]] std::optional<TimePoint> deadline() const { return advance_at_; }
  /// Call at the deadline. Sends the request that is due, replaces a silent server, or gives up.
  [[nodiscard]] Progress advance(TimePoint now, ReplicaSet& replicas);

  /// Excludes a member as origin and as server. The next advance() clears its imported entries, so
  /// that members that fail together (a rack) cost one pass over the index.
  void member_down(TimePoint now, const NodeId& id);
  /// The same, but clears the entries at once, because the member's new log reuses the slot.
  void member_restarted(TimePoint now, ReplicaSet& replicas, const NodeId& id);

 private:
  void switch_server(TimePoint now);
  [[nodiscard]] Progress finish(TimePoint now, ReplicaSet& replicas);

  const RelayPlan& members_;
  Outbox& outbox_;
  Prng& prng_;
  AnnouncementStats& stats_;
  std::unique_ptr<SnapshotImport> import_;
  std::optional<TimePoint> advance_at_;
  TimePoint paused_until_;
};

}  // namespace waggle::gossip
