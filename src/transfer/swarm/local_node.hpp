// What a swarm's parts read about their own node: configuration, identity and view of the cluster.
#pragma once

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "transfer/exchange.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

class LocalNode {
 public:
  LocalNode(const ExchangeConfig& config, const Identity& identity, ClusterView& view)
      : config_(config), identity_(identity), view_(view) {}

  [[nodiscard]] const ExchangeConfig& config() const { return config_; }
  [[nodiscard]] const SwarmTuning& tuning() const { return config_.tuning.swarm; }
  [[nodiscard]] const Identity& identity() const { return identity_; }
  [[nodiscard]] const NodeId& id() const { return identity_.node_id(); }
  [[nodiscard]] ClusterView& view() const { return view_; }
  [[nodiscard]] bool is_far(const NodeId& node) const {
    return view_.zone(node) != view_.zone(id());
  }
  /// True if not all members have sessions with each other, or hear of each other at once.
  [[nodiscard]] bool is_cluster_large() const {
    return view_.registrar_candidates().size() > limits::small_cluster_max;
  }
  /// A time up to `delay` from now. It is rounded down to half of the shortest beat, so that the
  /// timers of all swarms share a wake-up. Each node has its own phase.
  [[nodiscard]] TimePoint shared_wake_up(TimePoint now, Duration delay) const {
    const Duration step = tuning().beat.min / 2;
    if (delay < step) return now + delay;
    const Duration phase(id().prefix() % static_cast<std::uint64_t>(step.count()));
    return now + delay - (now.time_since_epoch() + delay + phase) % step;
  }

 private:
  const ExchangeConfig& config_;
  const Identity& identity_;
  ClusterView& view_;
};

}  // namespace waggle::transfer
