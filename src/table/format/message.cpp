// The codec of the object table's messages.
#include "table/format/message.hpp"

#include "base/msg.hpp"
#include "table/table_limits.hpp"

#include <utility>

namespace waggle::objects {
namespace {

constexpr MsgLimits message_limits{.depth = 3,
                                   .elements = 2 * StoredObject::pieces_max,
                                   .str_bytes = 0,
                                   .bin_bytes = limits::control_frame_bytes_max};

void write_numbers(MsgWriter& out, const std::vector<std::uint64_t>& numbers) {
  out.array(numbers.size());
  for (const std::uint64_t number : numbers) out.uint(number);
}

std::vector<std::uint64_t> read_numbers(MsgReader& in) {
  std::vector<std::uint64_t> numbers;
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) numbers.push_back(list.uint());
  in.merge(list);
  return numbers;
}

}  // namespace

Bytes Message::encode() const {
  MsgWriter out;
  out.array(version == 1 ? 9 : 12).uint(version).uint(to_value(kind)).uint(id).uint(number);
  out.uint(to_value(answer)).uint(clock);
  write_numbers(out, hashes);
  write_pieces(out, pieces);
  out.array(records.size());
  for (const Record& record : records) out.bin(record.encode());
  if (version == 1) return out.take();
  write_numbers(out, values);
  out.array(nodes.size());
  for (const NodeId& node : nodes) out.bin(node.bytes);
  out.bin(bytes);
  return out.take();
}

Result<Message> Message::decode(ByteView bytes) {
  MsgReader in = MsgReader::parse(bytes, message_limits);
  const std::uint64_t version = in.uint();
  if (in.ok() && (version == 0 || version > format_version)) return BaseError::unsupported;
  Message message;
  message.version = static_cast<std::uint8_t>(version);
  message.kind = static_cast<Kind>(in.uint(to_value(version == 1 ? Kind::records : Kind::data)));
  if (message.kind < Kind::prepare) in.fail(BaseError::malformed);
  message.id = in.uint();
  message.number = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
  message.answer = static_cast<Answer>(in.uint(to_value(Answer::copy_failed)));
  message.clock = in.uint(clock_max);
  message.hashes = read_numbers(in);
  message.pieces = read_pieces(in);
  MsgReader records = in.array();
  while (records.ok() && records.remaining() > 0) {
    auto record = Record::decode(records.bin());
    if (!record) return record.error();
    message.records.push_back(*std::move(record));
  }
  in.merge(records);
  if (version > 1) {
    message.values = read_numbers(in);
    MsgReader nodes = in.array();
    while (nodes.ok() && nodes.remaining() > 0) message.nodes.push_back({nodes.bin_array<16>()});
    in.merge(nodes);
    message.bytes = to_bytes(in.bin());
  }
  if (!in.done()) return in.error();
  return message;
}

std::vector<std::vector<Record>> split_into_batches(std::vector<Record> records) {
  std::vector<std::vector<Record>> batches;
  std::size_t bytes = 0;
  for (Record& record : records) {
    if (batches.empty() || bytes + record.encoded_bytes > batch_bytes_max) {
      batches.emplace_back();
      bytes = 0;
    }
    bytes += record.encoded_bytes;
    batches.back().push_back(std::move(record));
  }
  return batches;
}

}  // namespace waggle::objects
