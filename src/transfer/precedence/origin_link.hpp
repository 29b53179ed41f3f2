// The way to the origins, which the nodes of a cluster may share. It pauses this node's prefetches
// for the clients of any node. Reasons: docs/internals/scheduler.md.
#pragma once

#include "transfer/links/recent_rate.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/precedence/miss_trial.hpp"
#include "transfer/precedence/pause_trial.hpp"
#include "transfer/precedence/precedence_message.hpp"
#include "transfer/swarm/local_node.hpp"

#include <map>

namespace waggle::transfer {

/// Hosts are not told apart: a registry and its storage have different names, and the narrow part
/// is often the cluster's own uplink. Nothing is sent unless some node prefetches.
class OriginLink {
 public:
  /// Both must outlive the object.
  OriginLink(const LocalNode& node, OutputQueue& out) : node_(node), out_(out) {}

  void received(TimePoint now, std::uint64_t bytes, bool is_prefetch);
  void handle(TimePoint now, const NodeId& from, const OriginNotice& notice);

  /// A client waits for much that this node fetches. Due at every tick.
  void reader_waits(TimePoint now);
  /// See MissTrial::miss. Other nodes hear of it only if it uses the origin.
  void container_misses(TimePoint now, bool uses_origin, std::optional<Duration> took);
  /// A prefetch of this node uses the origin, or waits to do so. Due at every tick.
  void prefetches(TimePoint now);

  /// A pull or a `warm` brings all of the blob. Due at every tick. It may name the registry where a
  /// container names the storage, and then has another swarm.
  void downloads_whole(TimePoint now, const Digest& digest);
  [[nodiscard]] bool is_downloaded_whole(TimePoint now, const Digest& digest) const;

  /// True while no layer may be prefetched.
  [[nodiscard]] bool holds_layers(TimePoint now, bool uses_origin) const {
    return misses_.holds(now) || (uses_origin && now < paused_until_);
  }
  [[nodiscard]] const MissTrial& misses() const { return misses_; }
  /// True while the other prefetches, such as `warm`, should pause.
  [[nodiscard]] bool pauses(TimePoint now, bool uses_origin) const {
    return now < paused_until_ && (uses_origin || misses_.holds(now));
  }

 private:
  struct Waiter {
    TimePoint until;
    std::uint64_t rate = 0;
  };

  void pause(TimePoint now, Duration time);
  void tell_prefetchers(TimePoint now, const OriginNotice& notice, TimePoint& due_at);
  /// The time in which a node that prefetches tells all members so.
  [[nodiscard]] Duration round_time() const;

  const LocalNode& node_;
  OutputQueue& out_;
  const PrecedenceTuning& tuning_ = node_.config().tuning.precedence;
  RecentRate readers_, prefetch_;
  TimePoint flows_since_{};  ///< of `readers_`
  MissTrial misses_{tuning_.misses};
  std::map<NodeId, TimePoint> prefetchers_;  ///< with the time until which they count
  TimePoint wait_due_at_{}, miss_due_at_{};
  std::size_t next_member_ = 0;
  TimePoint announce_at_{};
  std::map<NodeId, Waiter> waiters_;
  PauseTrial trial_{tuning_};
  TimePoint paused_until_{};
  PauseBudget budget_;
  std::map<Digest, TimePoint> whole_until_;
};

}  // namespace waggle::transfer
