// Messages of the segment directory, records, and the journal of packs.
#include "node/objects/segments/directory_table.hpp"
#include "node/objects/segments/pack_format.hpp"
#include "node/system/journal_frame.hpp"
#include "target.hpp"

namespace waggle::fuzz {
namespace {

void run_records(ByteView bytes) {
  if (const auto message = node::DirectoryMessage::decode(bytes)) {
    expect(node::DirectoryMessage::decode(message->encode()).has_value(),
           "a message encodes again");
    node::DirectoryTable table([](const NodeId&) { return true; });
    if (message->kind <= node::DirectoryMessage::Kind::confirm)
      expect(table.handle(TimePoint(), NodeId(), *message).nodes.empty(),
             "an empty table knows no holder");
  }
  if (const auto record = node::decode_record(bytes))
    expect(node::decode_record(node::encode_record(*record)).has_value(), "a record encodes again");
  Bytes journal = to_bytes(as_bytes(node::pack_journal_header));
  append(journal,
         node::journal_frame(bytes.first(std::min<std::size_t>(bytes.size(), UINT16_MAX))));
  node::replay_pack_journal(journal, {[&](const node::PackHead&, auto entries) {
                                        expect(16 * entries.size() < bytes.size(),
                                               "entries come from the frame");
                                      },
                                      [](node::DirectoryKey) {}});
}

std::vector<Bytes> records_seeds() {
  using Kind = node::DirectoryMessage::Kind;
  content::CachedRecord record;
  record.bytes = "content";
  Bytes pack(1 + 32 + 16);
  pack[0] = std::byte{1};
  return {node::DirectoryMessage{Kind::claim, 1, {7}, {NodeId()}}.encode(),
          node::DirectoryMessage{Kind::confirm, 0, {7, 0}, {}, Duration(1)}.encode(),
          node::encode_record(record), pack};
}

const Target records_target("records", &run_records, &records_seeds);

}  // namespace
}  // namespace waggle::fuzz
