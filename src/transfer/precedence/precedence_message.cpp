// A notice is [kind, tag] or [kind, rate].
#include "transfer/precedence/precedence_message.hpp"

#include "base/msg.hpp"

#include <algorithm>

namespace waggle::transfer {

Bytes PrecedenceMessage::encode() const {
  MsgWriter out;
  return out.array(2).uint(static_cast<std::uint8_t>(kind)).bin(tag.bytes).take();
}

Result<PrecedenceMessage> PrecedenceMessage::decode(ByteView payload) {
  // Every claim message passes here. Its second byte is its kind, so it needs no parsing.
  if (payload.size() < 2 || payload[1] < static_cast<std::byte>(Kind::yield))
    return BaseError::malformed;
  MsgReader in = MsgReader::parse(
      payload, {.depth = 1, .elements = 2, .str_bytes = 0, .bin_bytes = sizeof(SwarmTag)});
  PrecedenceMessage message{static_cast<Kind>(in.uint(static_cast<std::uint8_t>(Kind::wait))), {}};
  const ByteView tag = in.bin();
  if (message.kind < Kind::yield || tag.size() != message.tag.bytes.size())
    in.fail(BaseError::malformed);
  if (!in.done()) return in.error();
  std::ranges::copy(tag, message.tag.bytes.begin());
  return message;
}

Bytes OriginNotice::encode() const {
  MsgWriter out;
  return out.array(2).uint(static_cast<std::uint8_t>(kind)).uint(rate).take();
}

Result<OriginNotice> OriginNotice::decode(ByteView payload) {
  if (payload.size() < 2 || payload[1] < static_cast<std::byte>(Kind::prefetching))
    return BaseError::malformed;
  MsgReader in =
      MsgReader::parse(payload, {.depth = 1, .elements = 2, .str_bytes = 0, .bin_bytes = 0});
  const OriginNotice notice{static_cast<Kind>(in.uint(static_cast<std::uint8_t>(Kind::missing))),
                            in.uint()};
  if (notice.kind < Kind::prefetching) in.fail(BaseError::malformed);
  if (!in.done()) return in.error();
  return notice;
}

}  // namespace waggle::transfer
