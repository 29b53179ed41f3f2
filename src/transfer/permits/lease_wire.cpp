// msgpack codec of the lease messages: [kind, tag, first, count].
#include "transfer/permits/lease_wire.hpp"

#include "base/msg.hpp"

namespace waggle::transfer {

Bytes encode_lease(const LeaseMessage& message) {
  MsgWriter out;
  out.array(4).uint(static_cast<std::uint8_t>(message.kind)).bin(message.tag.bytes);
  out.uint(message.run.first).uint(message.run.end - message.run.first);
  return out.take();
}

Result<LeaseMessage> decode_lease(ByteView payload) {
  using Kind = LeaseMessage::Kind;
  // Every claim message passes here first. Its second byte is its kind, so it needs no parsing.
  if (payload.size() > 1 && payload[1] < static_cast<std::byte>(Kind::ask))
    return BaseError::malformed;
  MsgReader in =
      MsgReader::parse(payload, {.depth = 1, .elements = 4, .str_bytes = 0, .bin_bytes = 16});
  LeaseMessage message;
  message.kind = static_cast<Kind>(in.uint(static_cast<std::uint8_t>(Kind::release)));
  message.tag.bytes = in.bin_array<16>();
  message.run.first = static_cast<std::uint32_t>(in.uint(limits::chunks_per_blob_max - 1));
  message.run.end = message.run.first + static_cast<std::uint32_t>(in.uint(lease_chunks_max));
  if (message.kind < Kind::ask || message.run.end == message.run.first)
    in.fail(BaseError::malformed);
  if (!in.done()) return in.error();
  return message;
}

}  // namespace waggle::transfer
