// A msgpack array. Numbers and node ids are packed into one binary each.
#include "node/objects/segments/directory_message.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::node {

Bytes DirectoryMessage::encode() const {
  Bytes numbers;
  for (const std::uint64_t value : values) append_le(numbers, value);
  Bytes ids;
  for (const NodeId& node : nodes) append(ids, node.bytes);
  MsgWriter out;
  out.array(6).uint(static_cast<std::uint64_t>(kind)).uint(id).bin(numbers).bin(ids);
  if (age) {
    // Rounded up, so that no confirmation gets younger on its way.
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(std::max(*age, Duration::zero()));
    out.uint(static_cast<std::uint64_t>(ms.count()));
  } else {
    out.nil();
  }
  return out.bin(body).take();
}

Result<DirectoryMessage> DirectoryMessage::decode(ByteView bytes) {
  constexpr std::uint64_t age_ms_max = std::uint64_t{1} << 41;  // 69 years
  constexpr std::size_t id_bytes = sizeof(NodeId::bytes);
  MsgLimits bounds;
  bounds.bin_bytes = limits::control_frame_bytes_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  DirectoryMessage message;
  message.kind = static_cast<Kind>(in.uint(static_cast<std::uint64_t>(Kind::reply)));
  message.id = in.uint();
  ByteView numbers = in.bin();
  ByteView ids = in.bin();
  if (!in.next_is_nil()) message.age = std::chrono::milliseconds(in.uint(age_ms_max));
  message.body = to_bytes(in.bin());
  if (!in.done()) return in.error();
  if (message.kind < Kind::ask || numbers.size() % 8 != 0 || numbers.size() > 8 * values_max ||
      ids.size() % id_bytes != 0 || ids.size() > id_bytes * nodes_max ||
      (numbers.empty() && message.kind != Kind::reply))
    return BaseError::malformed;
  for (; !numbers.empty(); numbers = numbers.subspan(8))
    message.values.push_back(load_le<std::uint64_t>(numbers));
  for (; !ids.empty(); ids = ids.subspan(id_bytes))
    std::ranges::copy(ids.first(id_bytes), message.nodes.emplace_back().bytes.begin());
  return message;
}

}  // namespace waggle::node
