// Connects the daemon's DirectoryNode to a simulated node's sessions and clock.
#pragma once

#include "node/objects/segments/directory_node.hpp"
#include "sim/simulator.hpp"

#include <functional>
#include <map>
#include <optional>

namespace waggle::sim {

/// For one life of the node. It gets no events after that life has ended.
class DirectoryHost {
 public:
  using Reply = std::function<void(std::optional<node::DirectoryMessage>)>;
  using ReadHandler = std::function<node::DirectoryMessage(const node::DirectoryMessage&)>;

  DirectoryHost(Node& node, node::DirectoryNode::Holdings holdings, ReadHandler on_read);

  void call(std::optional<NodeId> to, node::DirectoryMessage request, Reply done);
  void receive(const gossip::AppMessage& message);
  /// Call drain() after an input.
  [[nodiscard]] node::DirectoryNode& core() { return core_; }
  void drain();

 private:
  void schedule_upkeep();

  Node& node_;
  node::DirectoryNode core_;
  ReadHandler on_read_;
  std::map<node::DirectoryNode::CallId, Reply> waiting_;
};

}  // namespace waggle::sim
