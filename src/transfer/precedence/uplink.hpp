// Frees a node's uplink for the peers whose clients wait, from its own prefetches and from those
// that it serves.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/precedence/downlink.hpp"

#include <map>
#include <utility>

namespace waggle::transfer {

class Uplink {
 public:
  /// All must outlive the object.
  Uplink(const PrecedenceTuning& tuning, const Downlink& downlink, OutputQueue& out)
      : tuning_(tuning), downlink_(downlink), out_(out), trial_(tuning) {}

  void requested(TimePoint now, const NodeId& peer, const SwarmTag& tag, std::uint64_t bytes);
  /// The peer's WAIT. During a pause, it makes this node ask its other takers to yield.
  void awaited(TimePoint now, const NodeId& peer, const SwarmTag& tag);
  [[nodiscard]] bool is_pausing(TimePoint now) const { return now < pauses_until_; }

 private:
  /// Further takers are neither awaited nor asked to yield.
  static constexpr std::size_t takers_max = 1024;
  struct Taker {
    TimePoint requested_at{}, awaited_until{};
  };

  const PrecedenceTuning& tuning_;
  const Downlink& downlink_;
  OutputQueue& out_;
  PauseTrial trial_;
  std::map<std::pair<NodeId, SwarmTag>, Taker> takers_;
  RecentRate awaited_, others_;
  TimePoint swept_at_{}, judged_at_{}, pauses_until_{};
};

}  // namespace waggle::transfer
