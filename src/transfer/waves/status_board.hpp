// The statuses of this node and the others, and the order of waves that follows from them.
// Reasons: docs/design/waves.md.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/waves/node_status.hpp"

#include <map>
#include <utility>

namespace waggle::transfer {

/// Of another node, relative to this one. Only nodes with the same place relay to each other.
enum class WaveOrder : std::uint8_t { earlier, same, later };

/// A node joins a wave that is younger than this.
inline constexpr Duration wave_width = std::chrono::milliseconds(500);

/// Waves begin at least wave_width apart, so half of that absorbs the delay of messages.
[[nodiscard]] inline bool is_earlier_wave(TimePoint wave, TimePoint other) {
  return wave + wave_width / 2 < other;
}

/// False if either place is unknown.
[[nodiscard]] inline bool is_ahead(const std::optional<WavePlace>& place,
                                   const std::optional<WavePlace>& other) {
  if (!place || !other || is_earlier_wave(other->wave, place->wave)) return false;
  return is_earlier_wave(place->wave, other->wave) || place->ticket < other->ticket;
}

[[nodiscard]] inline bool is_clearly_faster(std::uint64_t rate, std::uint64_t other) {
  return rate > other && rate - other >= other / 2;
}

class StatusBoard {
 public:
  struct Entry {
    NodeStatus status;
    TimePoint heard{};
  };

  /// Both must outlive the object.
  StatusBoard(const LocalNode& node, OutputQueue& out) : node_(node), out_(out) {
    members_changed();
  }

  void members_changed();
  void member_gone(const NodeId& node) {
    slow_others_ -= of(node).is_slow ? 1 : 0;
    others_.erase(node);
  }
  void heard(TimePoint now, const NodeId& from, NodeStatus status);
  /// Sends the status if it has changed, and each second while it names a wave.
  void publish(TimePoint now, const NodeStatus& status);
  void tell(TimePoint now, const NodeId& node);
  /// True once after a status has changed.
  [[nodiscard]] bool take_changed() { return std::exchange(is_changed_, false); }

  [[nodiscard]] const NodeStatus& own() const { return own_; }
  /// An empty status for an unknown node.
  [[nodiscard]] const NodeStatus& of(const NodeId& node) const;
  [[nodiscard]] const std::map<NodeId, Entry>& others() const { return others_; }
  /// True if a member runs 0.4.0 or earlier.
  [[nodiscard]] bool has_old_members() const { return has_old_members_; }
  /// False if the nodes could not agree on waves, or multicast reaches them all anyway.
  [[nodiscard]] bool has_waves() const;
  [[nodiscard]] bool names_segments() const;
  /// True if a node that this one could follow is pulling in that provisional swarm.
  [[nodiscard]] bool is_pulled(TimePoint now, const SwarmTag& tag) const;
  /// Slow nodes come after all others, unless they are too many for a chain.
  [[nodiscard]] WaveOrder order_by_rate(const NodeStatus& other) const;
  [[nodiscard]] WaveOrder order(const NodeStatus& other) const;

 private:
  const LocalNode& node_;
  OutputQueue& out_;
  NodeStatus own_;
  TimePoint sent_at_{};
  std::map<NodeId, Entry> others_;
  bool has_old_members_ = false;
  std::size_t slow_others_ = 0;
  bool is_changed_ = false;
};

}  // namespace waggle::transfer
