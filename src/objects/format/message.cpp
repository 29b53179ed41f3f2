// The codec of the object table's messages.
#include "objects/format/message.hpp"

#include "base/msg.hpp"
#include "objects/table_limits.hpp"

#include <utility>

namespace waggle::objects {
namespace {

constexpr MsgLimits message_limits{.depth = 3,
                                   .elements = 2 * StoredObject::pieces_max,
                                   .str_bytes = 0,
                                   .bin_bytes = limits::control_frame_bytes_max};

}  // namespace

Bytes Message::encode() const {
  MsgWriter out;
  out.array(9).uint(format_version).uint(to_value(kind)).uint(id).uint(number);
  out.uint(to_value(answer)).uint(clock).array(hashes.size());
  for (const std::uint64_t hash : hashes) out.uint(hash);
  write_pieces(out, pieces);
  out.array(records.size());
  for (const Record& record : records) out.bin(record.encode());
  return out.take();
}

Result<Message> Message::decode(ByteView bytes) {
  MsgReader in = MsgReader::parse(bytes, message_limits);
  if (in.uint() != format_version && in.ok()) return BaseError::unsupported;
  Message message;
  message.kind = static_cast<Kind>(in.uint(to_value(Kind::records)));
  if (message.kind < Kind::prepare) in.fail(BaseError::malformed);
  message.id = in.uint();
  message.number = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
  message.answer = static_cast<Answer>(in.uint(to_value(Answer::copy_failed)));
  message.clock = in.uint(clock_max);
  MsgReader hashes = in.array();
  while (hashes.ok() && hashes.remaining() > 0) message.hashes.push_back(hashes.uint());
  in.merge(hashes);
  message.pieces = read_pieces(in);
  MsgReader records = in.array();
  while (records.ok() && records.remaining() > 0) {
    auto record = Record::decode(records.bin());
    if (!record) return record.error();
    message.records.push_back(*std::move(record));
  }
  in.merge(records);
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
