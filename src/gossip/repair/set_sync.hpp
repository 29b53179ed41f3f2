// Transfer of an origin's whole set over bulk frames, for differences that the logs cannot repair.
// Holds both the pulling and the serving side.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/announcement_wire.hpp"
#include "gossip/announce/anti_entropy.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/replica/replica_set.hpp"

#include <optional>
#include <span>
#include <vector>

namespace waggle::gossip {

/// AntiEntropy states the limits and timeouts of pulls.
class SetSync {
 public:
  /// @param replicas, outbox, stats  must outlive the object
  SetSync(TimePoint now, const ReplicaSet& replicas, Outbox& outbox, AnnouncementStats& stats);

  // Pulling.
  /// Requests the sets of `origins` from `peer`, except those already being pulled or blocked. If
  /// some exceed limits::set_pulls_max, the peer is remembered for take_backlog_peer().
  void request(TimePoint now, const NodeId& peer, std::span<const NodeId> origins);
  /// Returns the whole set when the last part of a requested one arrives.
  [[nodiscard]] std::optional<SetData> take_part(TimePoint now, const NodeId& from, SetData part);
  /// Suspends pulls of an origin whose set did not match its hash.
  void block(TimePoint now, const NodeId& origin);
  /// Once no pull is running: the peer that has further sets, to be compared with again.
  [[nodiscard]] std::optional<NodeId> take_backlog_peer();
  void handle_refusal(const NodeId& from, const SetNone& refusal);
  void cancel_origin(const NodeId& origin) { pulls_.cancel(origin); }
  void cancel_peer(const NodeId& peer) { pulls_.cancel_peer(peer); }
  [[nodiscard]] std::optional<TimePoint> deadline() const { return expire_at_; }
  /// Ends the pulls and blocks whose time is over.
  void expire(TimePoint now);

  // Serving.
  /// Answers with SET_DATA for each complete set, and with SET_NONE for the others and for requests
  /// beyond the rate limits. Cost: one pass over the index.
  void serve(TimePoint now, const NodeId& peer, const SetPull& request);

 private:
  void send_set(const NodeId& peer, OriginTable::Entry origin, std::vector<Id64> ids);
  void advance_deadline();

  const ReplicaSet& replicas_;
  Outbox& outbox_;
  AnnouncementStats& stats_;
  AntiEntropy pulls_;
  std::optional<TimePoint> expire_at_;
  std::optional<NodeId> backlog_peer_;
  TokenBucket served_requests_;
};

}  // namespace waggle::gossip
