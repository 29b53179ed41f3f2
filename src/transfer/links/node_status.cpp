// A status is [kind, rate, slow], followed by four fields that only release 0.5.0 uses.
#include "transfer/links/node_status.hpp"

#include "base/msg.hpp"

namespace waggle::transfer {
namespace {

constexpr std::uint8_t status_kind = 23;  // follows the precedence notices; older nodes drop it
constexpr MsgLimits status_limits{.depth = 2, .elements = 32, .str_bytes = 0, .bin_bytes = 0};

}  // namespace

Bytes NodeStatus::encode() const {
  MsgWriter out;
  out.array(7).uint(status_kind).uint(rate).boolean(is_slow);
  return out.boolean(false).nil().nil().array(0).take();
}

Result<NodeStatus> NodeStatus::decode(ByteView payload) {
  // Every claim message passes here. Its second byte is its kind, so it needs no parsing.
  if (payload.size() < 2 || payload[1] != std::byte{status_kind}) return BaseError::malformed;
  MsgReader in = MsgReader::parse(payload, status_limits);
  if (in.uint() != status_kind) in.fail(BaseError::malformed);
  const NodeStatus status{in.uint(), in.boolean()};
  if (!in.ok()) return in.error();
  return status;
}

}  // namespace waggle::transfer
