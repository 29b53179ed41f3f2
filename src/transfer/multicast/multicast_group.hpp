// What all swarms of a node know about the cluster's multicast group: who hears this node, who
// sends, and whether this node may send.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/group_floor.hpp"
#include "transfer/multicast/group_listeners.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"

#include <map>
#include <optional>

namespace waggle::transfer {

class MulticastGroup {
 public:
  MulticastGroup(const LocalNode& node, OutputQueue& out)
      : node_(node),
        out_(out),
        listeners_(node.tuning().group_listeners),
        floor_(node.tuning().group_floor) {}

  /// A control message came by multicast.
  void heard(TimePoint now, const NodeId& sender);
  /// A frame of this node has left for the group.
  void sent(TimePoint now);
  /// Tells the sender from time to time that it is heard. It would otherwise send everything a
  /// second time on a session.
  void acknowledge(TimePoint now, const NodeId& sender, const SwarmTag& tag);
  void member_gone(const NodeId& node);

  [[nodiscard]] GroupListeners& listeners() { return listeners_; }
  [[nodiscard]] const GroupListeners& listeners() const { return listeners_; }
  [[nodiscard]] GroupFloor& floor() { return floor_; }
  /// The session with the node, while that node multicasts.
  [[nodiscard]] std::optional<SessionId> session_of_sender(TimePoint now, const NodeId& node) const;
  /// True if the node multicasts at its link's rate, so that a request to it delays everybody.
  [[nodiscard]] bool is_uplink_full(TimePoint now, const NodeId& node) const {
    return was_heard_within(now, node, node_.tuning().multicast.stripe_gap_max);
  }

 private:
  struct Sender {
    TimePoint heard{};
    TimePoint acknowledged{};
    std::optional<SessionId> acknowledged_on;
    TimePoint dial_at{};  ///< not dialled for an acknowledgement before
  };

  [[nodiscard]] bool was_heard_within(TimePoint now, const NodeId& node, Duration span) const;

  const LocalNode& node_;
  OutputQueue& out_;

  GroupListeners listeners_;
  GroupFloor floor_;
  std::map<NodeId, Sender> senders_;
};

}  // namespace waggle::transfer
