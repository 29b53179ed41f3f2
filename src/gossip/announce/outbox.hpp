// The bounded output queues of the announcement protocol, and the rate limits on them.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/send_budget.hpp"

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace waggle::gossip {

/// To be sealed and sent by datagram.
struct AnnouncementMessage {
  std::optional<NodeId> to;  ///< empty: to the multicast group
  Bytes body;
};
/// To be sent over a TCP session as one opaque frame.
struct AnnouncementBulk {
  NodeId to;
  Bytes frame;
};

/// Replies have a queue of their own with lower priority, so that a flood of requests can neither
/// displace nor delay this node's announcements. A full queue drops (and counts) the new message;
/// anti-entropy repairs the loss.
class Outbox {
 public:
  /// @param message_bytes_max  of one datagram body  @param stats  must outlive the object
  Outbox(TimePoint now, std::size_t message_bytes_max, AnnouncementStats& stats);

  /// Queues every body for every recipient, with high priority.
  void send(std::span<const NodeId> to, std::vector<Bytes> bodies);
  /// Queues the bodies for the multicast group, with high priority.
  void multicast(std::vector<Bytes> bodies);
  /// Queues with low priority.
  void reply(const NodeId& to, Bytes body);
  void reply(const NodeId& to, std::vector<Bytes> bodies);
  void send_bulk(const NodeId& to, Bytes frame);
  /// Charges about `bytes` of replies to limits::repair_reply_bytes_per_second. Returns false (and
  /// counts a refusal) if they exceed that rate.
  [[nodiscard]] bool admit_reply(TimePoint now, std::size_t bytes);

  /// The next datagram, if the send budget allows it at `now`.
  [[nodiscard]] std::optional<AnnouncementMessage> poll_message(TimePoint now);
  [[nodiscard]] std::optional<AnnouncementBulk> poll_bulk();
  /// When the next datagram may leave; nullopt if none is queued.
  [[nodiscard]] std::optional<TimePoint> ready_at(TimePoint now) const;

  [[nodiscard]] const SendBudget& budget() const { return budget_; }
  [[nodiscard]] std::size_t message_bytes_max() const { return message_bytes_max_; }
  void check_invariants() const;

 private:
  struct Datagram {
    std::optional<NodeId> to;
    std::shared_ptr<const Bytes> body;  // shared by all its recipients
  };
  void enqueue(std::deque<Datagram>& queue, std::size_t capacity, Datagram datagram);

  std::size_t message_bytes_max_;
  AnnouncementStats& stats_;
  SendBudget budget_;
  TokenBucket reply_bytes_;
  std::deque<Datagram> announcements_;
  std::deque<Datagram> replies_;
  std::deque<AnnouncementBulk> bulk_;
  std::size_t bulk_bytes_ = 0;
};

}  // namespace waggle::gossip
