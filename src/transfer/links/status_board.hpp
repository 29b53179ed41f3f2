// The link statuses of this node and the others. Reasons: docs/internals/links.md.
#pragma once

#include "transfer/links/node_status.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"

#include <map>
#include <utility>

namespace waggle::transfer {

[[nodiscard]] inline bool is_clearly_faster(std::uint64_t rate, std::uint64_t other) {
  return rate > other && rate - other >= other / 2;
}

class StatusBoard {
 public:
  /// Both must outlive the object.
  StatusBoard(const LocalNode& node, OutputQueue& out) : node_(node), out_(out) {}

  void member_gone(const NodeId& node) { others_.erase(node); }
  void heard(const NodeId& from, const NodeStatus& status);
  /// Sends the status if it has changed.
  /// @param repeats  also every few seconds, because a datagram may be lost
  void publish(TimePoint now, const NodeStatus& status, bool repeats);
  void tell(const NodeId& node);
  /// True once after a status has changed.
  [[nodiscard]] bool take_changed() { return std::exchange(is_changed_, false); }

  [[nodiscard]] const NodeStatus& own() const { return own_; }
  /// An empty status for an unknown node.
  [[nodiscard]] const NodeStatus& of(const NodeId& node) const;
  [[nodiscard]] const std::map<NodeId, NodeStatus>& others() const { return others_; }

 private:
  const LocalNode& node_;
  OutputQueue& out_;

  NodeStatus own_;
  TimePoint sent_at_{};
  std::map<NodeId, NodeStatus> others_;
  bool is_changed_ = false;
};

}  // namespace waggle::transfer
