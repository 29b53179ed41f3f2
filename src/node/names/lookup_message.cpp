// A msgpack array: kind, key, and for an answer its digest, size, media type and validity.
#include "node/names/lookup_message.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

bool carries_answer(LookupMessage::Kind kind) {
  return kind == LookupMessage::Kind::report || kind == LookupMessage::Kind::answer;
}

}  // namespace

Bytes LookupMessage::encode() const {
  MsgWriter out;
  out.array(carries_answer(kind) ? 6 : 2).uint(static_cast<std::uint64_t>(kind)).uint(key);
  if (!carries_answer(kind)) return out.take();
  const Duration valid_for = std::clamp(answer.valid_for, Duration::zero(), lookup_valid_max);
  out.bin(answer.value.digest.to_wire()).uint(answer.value.size).str(answer.value.media_type);
  out.uint(static_cast<std::uint64_t>(valid_for / std::chrono::milliseconds(1)));
  return out.take();
}

Result<LookupMessage> LookupMessage::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.str_bytes = limits::media_type_bytes_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  LookupMessage message;
  message.kind = static_cast<Kind>(in.uint(static_cast<std::uint64_t>(Kind::answer)));
  message.key = in.uint();
  if (carries_answer(message.kind)) {
    const auto digest = Digest::from_wire(in.bin());
    if (!digest) return digest.error();
    message.answer.value.digest = *digest;
    message.answer.value.size = in.uint(limits::blob_bytes_max);
    message.answer.value.media_type = in.str();
    message.answer.valid_for =
        std::chrono::milliseconds(in.uint(lookup_valid_max / std::chrono::milliseconds(1)));
  }
  if (!in.done() || message.kind < Kind::ask) return in.error();
  return message;
}

}  // namespace waggle::node
