// What all swarms of a node know about the cluster's multicast group: who sends there, and whether
// this node may. Reasons: docs/internals/scheduler.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"

namespace waggle::transfer {

/// Datagrams make way for nothing, and reach every link. So the group has one sender at a time,
/// which leaves it to offers as soon as anybody needs the links for something else.
class MulticastGroup {
 public:
  /// A sender that is silent for so long has stopped.
  static constexpr Duration pause = std::chrono::milliseconds(500);

  /// @param out  must outlive the object
  explicit MulticastGroup(OutputQueue& out) : out_(out) {}

  /// A message of another node came by multicast.
  void heard(TimePoint now, const NodeId& sender);
  /// This node has taken a piece on a session, so other nodes use the links.
  void piece_arrived(TimePoint now);
  /// A reader of this node starves. Asks the present sender, if there is one, to stop.
  void complain(TimePoint now);
  /// If this node has been sending, it stays off the group for a while.
  void rest(TimePoint now);

  void send(TimePoint now, SendBlock frame);
  /// A frame has left for the socket. Returns true if the queue is worth filling again.
  bool sent();

  [[nodiscard]] bool may_send(TimePoint now) const;
  [[nodiscard]] bool has_room() const { return unsent_ < unsent_max; }
  [[nodiscard]] bool is_idle() const { return unsent_ == 0; }
  /// True while any node sends.
  [[nodiscard]] bool is_busy(TimePoint now) const {
    return now < heard_until_ || now < sends_until_;
  }

 private:
  static constexpr std::size_t unsent_max = 16;

  OutputQueue& out_;

  NodeId sender_;
  TimePoint heard_until_{}, sends_until_{}, closed_until_{}, rests_until_{}, complain_at_{};
  Duration rest_{};  ///< the last one
  std::size_t unsent_ = 0;
};

}  // namespace waggle::transfer
