// Queueing by priority, and pacing by the send budget.
#include "gossip/announce/outbox.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <utility>

namespace waggle::gossip {

Outbox::Outbox(TimePoint now, std::size_t message_bytes_max, AnnouncementStats& stats)
    : message_bytes_max_(message_bytes_max),
      stats_(stats),
      budget_(now),
      reply_bytes_(limits::repair_reply_bytes_per_second, limits::repair_reply_bytes_per_second,
                   now) {}

void Outbox::send(std::span<const NodeId> to, std::vector<Bytes> bodies) {
  for (Bytes& body : bodies) {
    const auto shared = std::make_shared<const Bytes>(std::move(body));
    for (const NodeId& id : to) {
      enqueue(announcements_, limits::announcement_queue_messages_max, {id, shared});
    }
  }
}

void Outbox::multicast(std::vector<Bytes> bodies) {
  for (Bytes& body : bodies) {
    enqueue(announcements_, limits::announcement_queue_messages_max,
            {std::nullopt, std::make_shared<const Bytes>(std::move(body))});
  }
}

void Outbox::reply(const NodeId& to, Bytes body) {
  enqueue(replies_, limits::announcement_replies_max,
          {to, std::make_shared<const Bytes>(std::move(body))});
}

void Outbox::reply(const NodeId& to, std::vector<Bytes> bodies) {
  for (Bytes& body : bodies) reply(to, std::move(body));
}

void Outbox::enqueue(std::deque<Datagram>& queue, std::size_t capacity, Datagram datagram) {
  if (queue.size() >= capacity) {
    ++stats_.dropped_messages;
    return;
  }
  queue.push_back(std::move(datagram));
}

void Outbox::send_bulk(const NodeId& to, Bytes frame) {
  if (bulk_bytes_ + frame.size() > limits::announcement_queue_bulk_bytes_max) {
    ++stats_.dropped_messages;
    return;
  }
  bulk_bytes_ += frame.size();
  bulk_.push_back({to, std::move(frame)});
}

bool Outbox::admit_reply(TimePoint now, std::size_t bytes) {
  const bool allowed = reply_bytes_.take(now, static_cast<double>(bytes));
  if (!allowed) ++stats_.refused_questions;
  return allowed;
}

std::optional<AnnouncementMessage> Outbox::poll_message(TimePoint now) {
  const auto ready = ready_at(now);
  if (!ready || *ready > now) return std::nullopt;
  auto& queue = announcements_.empty() ? replies_ : announcements_;
  AnnouncementMessage message{queue.front().to, *queue.front().body};
  queue.pop_front();
  budget_.spend(now, message.body.size());
  return message;
}

std::optional<TimePoint> Outbox::ready_at(TimePoint now) const {
  const auto& queue = announcements_.empty() ? replies_ : announcements_;
  if (queue.empty()) return std::nullopt;
  return budget_.ready_at(now, queue.front().body->size());
}

std::optional<AnnouncementBulk> Outbox::poll_bulk() {
  if (bulk_.empty()) return std::nullopt;
  AnnouncementBulk bulk = std::move(bulk_.front());
  bulk_.pop_front();
  bulk_bytes_ -= bulk.frame.size();
  return bulk;
}

void Outbox::check_invariants() const {
  WAGGLE_ASSERT(announcements_.size() <= limits::announcement_queue_messages_max);
  WAGGLE_ASSERT(replies_.size() <= limits::announcement_replies_max);
  std::size_t bulk_bytes = 0;
  for (const auto& bulk : bulk_) bulk_bytes += bulk.frame.size();
  WAGGLE_ASSERT(bulk_bytes == bulk_bytes_);
}

}  // namespace waggle::gossip
