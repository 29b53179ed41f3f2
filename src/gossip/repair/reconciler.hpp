// Anti-entropy rounds: compares root hashes with a random member, narrows a difference down to
// single logs, and exchanges the missing records. Format: docs/internals/wire-announcements.md.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_wire.hpp"
#include "gossip/announce/broadcaster.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/replica/replica_set.hpp"
#include "gossip/snapshot/snapshot_import.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::gossip {

/// Finds every loss, including messages dropped from full queues. Skips active logs
/// (Replica::is_active) and origins that a snapshot import covers.
class Reconciler {
 public:
  /// From an answered round to the next.
  static constexpr Duration round_interval = std::chrono::seconds(2);
  /// The same above SendBudget::large_cluster members.
  static constexpr Duration round_interval_large = std::chrono::seconds(5);
  /// From a round that was not answered, or that found many differences, to the next.
  static constexpr Duration retry_interval = std::chrono::milliseconds(500);
  /// Between rounds while the node is joining.
  static constexpr Duration join_interval = std::chrono::milliseconds(250);
  /// The node is joining until its root first equals a peer's, at most this long.
  static constexpr Duration join_time = std::chrono::seconds(10);
  /// Differences in fewer than one of this many logs are ordinary loss; more bring the next round
  /// forward.
  static constexpr std::size_t few_differences_share = 16;

  /// What a comparison of state vectors leaves to the caller.
  struct Comparison {
    std::vector<NodeId> sets;  ///< origins whose whole set has to come from the peer
    std::size_t unknown = 0;   ///< states in the message that name no known member
  };

  /// @param broadcaster  for the live members and their protocol version
  /// @param replicas, broadcaster, outbox  must outlive the object
  Reconciler(TimePoint now, const ReplicaSet& replicas, const Broadcaster& broadcaster,
             Outbox& outbox);

  // Scheduling.
  /// Call when a member comes up. Returns true if a round with it should start at once: that is the
  /// first member, so that a joining node is ready after one exchange.
  [[nodiscard]] bool member_came_up(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> deadline() const { return round_at_; }
  /// Call at the deadline. Picks a random live member; without one, rounds pause.
  [[nodiscard]] std::optional<NodeId> pick_peer(Prng& prng);
  /// Sends this node's root and schedules the next round.
  void start_round(TimePoint now, const NodeId& peer);
  /// Brings the next round forward to retry_interval after the last.
  void hurry(TimePoint now);
  [[nodiscard]] bool matched_root() const { return matched_root_; }
  [[nodiscard]] bool is_joining(TimePoint now) const;

  // Messages.
  void handle_root(TimePoint now, const NodeId& from, const AeRoot& message);
  void handle_buckets(TimePoint now, const NodeId& from, const AeBuckets& message);
  /// Pushes the records that the peer lacks and requests those that this node lacks. Returns
  /// nullopt if the reply rate does not admit the message.
  /// @param import  the running snapshot import, or null
  [[nodiscard]] std::optional<Comparison> handle_states(TimePoint now, const NodeId& from,
                                                        const AeStates& message,
                                                        const SnapshotImport* import);
  void handle_pull(TimePoint now, const NodeId& from, const AePull& message);
  /// Asks an origin for its records after the last one applied here.
  void request_missing(OriginTable::Entry origin);

 private:
  [[nodiscard]] std::size_t cluster_size() const;
  void note_answer(TimePoint now, const NodeId& from);
  /// Sends the states of the origins whose id prefix is in [first, last].
  void send_states(const NodeId& to, std::uint32_t first, std::uint32_t last);
  /// Sends the records after `peer_seq`. Returns false if the log cannot supply them.
  [[nodiscard]] bool push_records(TimePoint now, const NodeId& to, OriginTable::Entry origin,
                                  std::uint64_t peer_seq);

  const ReplicaSet& replicas_;
  const Broadcaster& broadcaster_;
  Outbox& outbox_;
  TimePoint started_;
  std::optional<TimePoint> round_at_;
  std::optional<TimePoint> last_round_;  // empty while rounds pause
  std::optional<NodeId> awaited_peer_;   // has not answered the last round yet
  bool matched_root_ = false;
};

}  // namespace waggle::gossip
