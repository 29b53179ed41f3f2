// A question is [kind, origin]; an answer adds the latency in microseconds and the two rates.
#include "transfer/permits/peer_paces.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"
#include "transfer/map_helpers.hpp"

#include <algorithm>

namespace waggle::transfer {

Bytes PaceMessage::encode() const {
  MsgWriter out;
  out.array(kind == Kind::ask ? 2 : 5).uint(static_cast<std::uint8_t>(kind)).str(origin);
  if (kind == Kind::ask) return out.take();
  out.uint(static_cast<std::uint64_t>(pace.latency / std::chrono::microseconds(1)));
  return out.uint(static_cast<std::uint64_t>(pace.rate)).uint(upload_limit).take();
}

Result<PaceMessage> PaceMessage::decode(ByteView payload) {
  // Every claim message passes here first. Its second byte is its kind, so it needs no parsing.
  if (payload.size() < 2 || payload[1] < static_cast<std::byte>(Kind::ask) ||
      payload[1] > static_cast<std::byte>(Kind::answer))
    return BaseError::malformed;
  MsgReader in = MsgReader::parse(
      payload, {.depth = 1, .elements = 5, .str_bytes = limits::origin_bytes_max, .bin_bytes = 0});
  PaceMessage message{static_cast<Kind>(in.uint(static_cast<std::uint8_t>(Kind::answer))),
                      std::string(in.str())};
  if (message.kind < Kind::ask) in.fail(BaseError::malformed);
  if (message.kind == Kind::answer) {
    message.pace = {std::chrono::microseconds(in.uint(UINT32_MAX)), static_cast<double>(in.uint())};
    message.upload_limit = in.uint();
  }
  if (!in.done()) return in.error();
  return message;
}

void PeerPaces::set_limits(std::uint64_t upload, std::uint64_t download) {
  upload_limit_ = upload;
  own_limit_ = std::min(upload > 0 ? upload : UINT64_MAX, download > 0 ? download : UINT64_MAX);
}

void PeerPaces::ask(TimePoint now, const NodeId& holder, const std::string& origin) {
  Holder& entry = holders_[holder];
  if (entry.asked_about == origin && now - entry.asked < ask_period) return;
  entry.asked_about = origin;
  entry.asked = now;
  out_.emit(SendClaim{holder, PaceMessage{PaceMessage::Kind::ask, origin}.encode()});
}

void PeerPaces::handle(TimePoint now, const NodeId& from, const PaceMessage& message) {
  if (message.kind == PaceMessage::Kind::ask) {
    const PaceMessage answer{PaceMessage::Kind::answer, message.origin,
                             origins_.pace(message.origin), upload_limit_};
    return out_.emit(SendClaim{from, answer.encode()});
  }
  const auto asked = holders_.find(from);
  if (asked == holders_.end()) return;
  asked->second.answered = now;
  asked->second.upload_limit = message.upload_limit;
  if (message.pace.rate > 0) origins_.window(message.origin)->hear(message.pace);
}

std::optional<double> PeerPaces::upload_limit(TimePoint now, const NodeId& holder) const {
  const Holder* entry = find_in(holders_, holder);
  if (entry == nullptr || entry->upload_limit == 0 || now - entry->answered > 2 * ask_period)
    return std::nullopt;
  return static_cast<double>(entry->upload_limit);
}

}  // namespace waggle::transfer
