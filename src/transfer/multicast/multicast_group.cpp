// A complaint is a YIELD that names no swarm. It needs no session, which a flooded link may not
// get.
#include "transfer/multicast/multicast_group.hpp"

#include "transfer/precedence/precedence_message.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr Duration closed_after_piece = std::chrono::seconds(2);
/// Rests double while their cause lasts, as on a network that carries no multicast.
constexpr Duration rest_min = std::chrono::seconds(15);
constexpr Duration rest_max = std::chrono::minutes(5);

}  // namespace

void MulticastGroup::heard(TimePoint now, const NodeId& sender) {
  sender_ = sender;
  heard_until_ = now + pause;
  rest(now);
}

void MulticastGroup::piece_arrived(TimePoint now) { closed_until_ = now + closed_after_piece; }

void MulticastGroup::complain(TimePoint now) {
  if (now >= heard_until_ || now < complain_at_) return;
  complain_at_ = now + pause;
  out_.emit(SendClaim{sender_, PrecedenceMessage{PrecedenceMessage::Kind::yield, {}}.encode()});
}

void MulticastGroup::rest(TimePoint now) {
  if (now >= sends_until_ || now < rests_until_) return;
  rest_ = now - rests_until_ > rest_max ? rest_min : std::clamp(2 * rest_, rest_min, rest_max);
  rests_until_ = now + rest_;
}

void MulticastGroup::send(TimePoint now, SendBlock frame) {
  sends_until_ = now + pause;
  ++unsent_;
  out_.send_piece(now, std::move(frame));
}

bool MulticastGroup::sent() {
  unsent_ -= unsent_ > 0 ? 1 : 0;
  return unsent_ % (unsent_max / 2) == 0;
}

bool MulticastGroup::may_send(TimePoint now) const {
  return now >= std::max({heard_until_, closed_until_, rests_until_}) &&
         out_.sessions().find(group_session) != nullptr;
}

}  // namespace waggle::transfer
