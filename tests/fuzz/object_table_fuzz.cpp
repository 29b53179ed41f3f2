// The object table's decoders: journals, and any sequence of messages from a member to a live core.
#include "table/table_core.hpp"
#include "target.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace waggle::fuzz {
namespace {

using namespace waggle::objects;

/// A machine that has no blobs but those of odd size, and checks what the core gives it.
class CheckingHost final : public Host {
 public:
  std::vector<CopyId> copies;
  bool is_writing = false;
  bool is_checking = false;

  [[nodiscard]] std::uint64_t wall_ms() const override { return 1; }
  void send(const NodeId&, Route, const Bytes& message) override {
    expect(Message::decode(message).has_value(), "what a node sends can be decoded");
  }
  [[nodiscard]] std::uint8_t message_version(const NodeId&) const override { return 2; }
  void handle_transfer(const NodeId&, Message) override {}
  void check_files() override { is_checking = true; }
  [[nodiscard]] bool has(const Piece& piece) const override { return piece.size % 2 == 1; }
  void hold(const Digest& digest) override { ++holds_[digest]; }
  void release(const Digest& digest, std::uint64_t) override {
    expect(holds_[digest]-- > 0, "only what is held is released");
  }
  void start_copy(CopyId id, const Piece&, std::vector<NodeId>, bool) override {
    copies.push_back(id);
  }
  void cancel_copy(CopyId) override {}
  void write_journal(JournalWrite) override {
    expect(!std::exchange(is_writing, true), "one journal write at a time");
  }

 private:
  std::map<Digest, int> holds_;
};

void run(ByteView bytes) {
  Input input(bytes);
  CheckingHost host;
  TimePoint now{};
  TableCore core({}, host, now);
  const NodeId member{{std::byte{1}}};
  if (const auto summary = core.load(input.string()))
    expect(summary->valid_bytes <= bytes.size(), "the valid part lies in the file");
  core.set_members(now, {{NodeId(), "", false}, {member, "", false}}, true);
  while (!input.empty()) {
    const std::uint8_t choice = input.byte();
    const ByteView wire = input.string();
    if (const auto message = Message::decode(wire)) {
      const auto again = Message::decode(message->encode());
      expect(again && again->encode() == message->encode(), "a message is read as it was written");
    }
    now += std::chrono::milliseconds(100 * (choice / 4));
    core.handle_message(now, member, wire);
    const bool fails = choice % 2 == 1;
    for (const CopyId id : std::exchange(host.copies, {}))
      core.copy_finished(now, id, fails ? CopyResult::failed : CopyResult::stored);
    if (std::exchange(host.is_writing, false)) core.journal_written(now, {!fails, !fails, !fails});
    if (std::exchange(host.is_checking, false)) core.files_checked(now);
  }
}

std::vector<Bytes> seeds() {
  const StoredObject object{3, "etag", 5, {{"name", "value"}}, {{Digest(), 1}, {Digest(), 2}}, ""};
  const Record record{make_name("b", "k"), {1, 2}, std::make_shared<StoredObject>(object), {{}}};
  Bytes journal = journal_header(7);
  append_journal_entry(journal, 7, record, true);
  Bytes seed;
  append_string(seed, journal);
  for (auto kind = to_value(Message::Kind::prepare); kind <= to_value(Message::Kind::unlock);
       ++kind) {
    Message message{static_cast<Message::Kind>(kind), 1};
    message.hashes.resize(message.kind == Message::Kind::pull ? buckets_per_range : 1);
    message.pieces = object.pieces;
    message.records = {record, Record{make_name("b", "gone"), {kind, 2}, nullptr, {}}};
    seed.push_back(std::byte{40});
    append_string(seed, message.encode());
  }
  return {seed};
}

const Target target("object_table", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
