// A status is [kind, rate, slow, fetching, place, feeds, segments]. A place is nil or [age,
// ticket].
#include "transfer/waves/node_status.hpp"

#include "base/msg.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr std::uint8_t status_kind = 23;  // follows the precedence notices; older nodes drop it
constexpr std::int64_t age_ms_max = UINT32_MAX;

}  // namespace

std::uint64_t NodeStatus::mark_of(const SwarmTag& tag) { return load_le<std::uint64_t>(tag.bytes); }

Bytes NodeStatus::encode(TimePoint now) const {
  MsgWriter out;
  out.array(7).uint(status_kind).uint(rate).boolean(is_slow).boolean(is_fetching);
  for (const auto& place_of : {place, feeds}) {
    if (place_of) {
      out.array(2).uint(static_cast<std::uint64_t>(std::clamp<std::int64_t>(
          (now - place_of->wave) / std::chrono::milliseconds(1), 0, age_ms_max)));
      out.uint(place_of->ticket);
    } else {
      out.nil();
    }
  }
  out.array(segments.size());
  for (const std::uint64_t mark : segments) out.uint(mark);
  return out.take();
}

Result<NodeStatus> NodeStatus::decode(TimePoint now, ByteView payload) {
  // Every claim message passes here. Its second byte is its kind, so it needs no parsing.
  if (payload.size() < 2 || payload[1] != std::byte{status_kind}) return BaseError::malformed;
  MsgReader in = MsgReader::parse(
      payload, {.depth = 2, .elements = segments_max, .str_bytes = 0, .bin_bytes = 0});
  if (in.uint() != status_kind) in.fail(BaseError::malformed);
  NodeStatus status{in.uint(), in.boolean(), in.boolean()};
  for (auto* field : {&status.place, &status.feeds}) {
    if (in.next_is_nil()) continue;
    MsgReader pair = in.array();
    *field = {now - std::chrono::milliseconds(static_cast<std::int64_t>(pair.uint(age_ms_max))),
              pair.uint()};
    in.merge(pair);
  }
  MsgReader marks = in.array();
  while (marks.ok() && marks.remaining() > 0) status.segments.push_back(marks.uint());
  in.merge(marks);
  if (!in.done()) return in.error();
  return status;
}

}  // namespace waggle::transfer
