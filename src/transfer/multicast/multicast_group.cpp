// MulticastGroup: what all swarms of a node know about the cluster's multicast group.
#include "transfer/multicast/multicast_group.hpp"

#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

void MulticastGroup::heard(TimePoint now, const NodeId& sender) {
  senders_[sender].heard = now;
  listeners_.hears_another();
  floor_.heard(now);
}

void MulticastGroup::sent(TimePoint now) {
  listeners_.sent(now);
  floor_.sent(now);
}

void MulticastGroup::acknowledge(TimePoint now, const NodeId& sender, const SwarmTag& tag) {
  Sender& known = senders_[sender];
  const auto session = out_.sessions().newest(sender);
  if (!session && now >= known.dial_at) {
    known.dial_at = now + node_.tuning().multicast.redial_after;
    out_.emit(EnsureSession{sender});
  }
  // Of two sessions that were dialled at once one ends, and what was sent on it is lost.
  const bool is_fresh = known.acknowledged_on == session &&
                        now - known.acknowledged < node_.tuning().group_listeners.hear_period;
  if (!session || is_fresh) return;
  known.acknowledged = now;
  known.acknowledged_on = session;
  out_.send(*session, HearMessage{tag});
}

void MulticastGroup::member_gone(const NodeId& node) {
  listeners_.forget(node);
  senders_.erase(node);
}

std::optional<SessionId> MulticastGroup::session_of_sender(TimePoint now,
                                                           const NodeId& node) const {
  return was_heard_within(now, node, node_.tuning().group_cast.pause) ? out_.sessions().newest(node)
                                                                      : std::nullopt;
}

bool MulticastGroup::was_heard_within(TimePoint now, const NodeId& node, Duration span) const {
  const Sender* sender = find_in(senders_, node);
  return sender != nullptr && now - sender->heard < span;
}

}  // namespace waggle::transfer
