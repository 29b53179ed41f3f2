// The wire and disk formats of the object table. The vectors follow
// docs/internals/objects-format.md and the MessagePack specification.
#include "base/limits.hpp"
#include "table/format/journal.hpp"
#include "table/format/message.hpp"
#include "table/format/record.hpp"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

namespace waggle::objects {
namespace {

Record sample_record(const std::string& key) {
  StoredObject object{300, "e", 5, {{"h", "v"}}, {{Digest(), 300}}, ""};
  Record record{make_name("b", key), {1, 2}, std::make_shared<StoredObject>(object), {NodeId()}, 3};
  record.seal();
  return record;
}

std::string sample_record_hex() {
  return "97c40162c4016b010203" + ("91c410" + std::string(32, '0')) +
         "96cd012cc401650592c40168c40176" + ("92c42101" + std::string(64, '0')) + "cd012cc400";
}

Bytes journal_of(const std::vector<std::string>& keys) {
  Bytes file = journal_header(7);
  for (const std::string& key : keys) append_journal_entry(file, 7, sample_record(key), key == "b");
  return file;
}

/// The keys in a journal, each followed by + if it is held; or the error.
std::string keys_in(ByteView file) {
  std::string keys;
  const auto summary = read_journal(file, [&](const Record& record, bool is_held) {
    keys.append(key_of(record.name)).append(is_held ? "+" : "");
  });
  if (summary) return keys;
  return summary.error() == BaseError::unsupported ? "newer" : "malformed";
}

TEST_SUITE("table/format") {
  TEST_CASE("a record and a message have the documented bytes, and no prefix of them decodes") {
    CHECK(to_hex(sample_record("k").encode()) == sample_record_hex());
    const Bytes wire = *from_hex("99010309010008909091c455" + sample_record_hex());
    const auto message = Message::decode(wire);
    REQUIRE(message.has_value());
    CHECK(message->kind == Message::Kind::commit);
    CHECK(message->id == 9);
    CHECK(message->clock == 8);
    CHECK(*message->records.at(0).object == *sample_record("k").object);
    CHECK(message->encode() == wire);
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(!Message::decode(ByteView(wire).first(size)));
    CHECK(Message::decode(*from_hex("9103")).error() == BaseError::unsupported);
  }

  TEST_CASE("version 2 adds three fields and more kinds, which version 1 refuses") {
    const std::string rest = "0d09010008909090";
    const Bytes wire =
        *from_hex("9c02" + rest + "9107" + "91c410" + std::string(32, '0') + "c40161");
    const auto message = Message::decode(wire);
    REQUIRE(message.has_value());
    CHECK(message->kind == Message::Kind::census);
    CHECK(message->values == std::vector<std::uint64_t>{7});
    CHECK(message->nodes == std::vector{NodeId()});
    CHECK(as_text(message->bytes) == "a");
    CHECK(message->encode() == wire);
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(!Message::decode(ByteView(wire).first(size)));
    CHECK(!Message::decode(*from_hex("9901" + rest)));
  }

  TEST_CASE("a journal's last state counts, and has the documented bytes") {
    TableState state{false, 5, {}};
    state.history.note_dropped_tombstone(3);
    state.history.note_received({9, 5});
    CHECK(to_hex(state.encode()) == "95c205030509");
    Bytes file = journal_of({"a"});
    append_journal_state(file, 7, TableState());
    append_journal_state(file, 7, state);
    const auto summary = read_journal(file, [](const Record&, bool) {});
    CHECK(summary->damaged_bytes == 0);
    CHECK(summary->state.value().encode() == state.encode());
    CHECK(keys_in(file) == "a");
  }

  TEST_CASE("the largest record fits into a message, and one beyond a limit is refused") {
    StoredObject object;
    object.headers = {{"h", std::string(StoredObject::header_bytes_max - 1, 'v')}};
    object.pieces.assign(StoredObject::pieces_max, {Digest(), 5 * limits::GiB});
    object.size = StoredObject::pieces_max * 5 * limits::GiB;
    Message message{Message::Kind::push};
    Record& record = message.records.emplace_back(
        sample_record(std::string(content::ObjectTable::name_bytes_max - 1, 'k')));
    record.object = std::make_shared<StoredObject>(object);
    CHECK(message.encode().size() < limits::control_frame_bytes_max);
    CHECK(Message::decode(message.encode()).has_value());
    record.name += 'k';
    CHECK(!Record::decode(record.encode()));
    object.headers.emplace_back("i", "");
    CHECK(!is_well_formed(object));
    record = sample_record("k");
    record.holders.clear();
    CHECK(!Record::decode(record.encode()));
  }

  TEST_CASE("a torn journal gives its whole entries") {
    const Bytes file = journal_of({"a", "b"});
    CHECK(keys_in(file) == "ab+");
    for (std::size_t size = journal_of({"a"}).size(); size < file.size(); ++size)
      CHECK(keys_in(ByteView(file).first(size)) == "a");
  }

  TEST_CASE("a damaged byte costs only its entry") {
    for (std::size_t at = journal_of({"a"}).size(); at < journal_of({"a", "b"}).size(); ++at) {
      Bytes file = journal_of({"a", "b", "c"});
      file[at] ^= std::byte{0x10};
      CHECK(keys_in(file) == "ac");
    }
  }

  TEST_CASE("an entry inside a key is not taken for one") {
    Bytes forged;
    append_journal_entry(forged, 0, sample_record("forged"), false);
    Bytes file = journal_of({"a", std::string(as_text(forged))});
    file.pop_back();
    CHECK(keys_in(file) == "a");
  }

  TEST_CASE("a newer format and a damaged header are told apart") {
    Bytes file = journal_of({"a"});
    CHECK(as_text(file).starts_with(std::string_view("WAGGLEOT\1\0\0\0\7\0", 14)));
    file[12] ^= std::byte{1};
    CHECK(keys_in(file) == "malformed");
    file[8] = std::byte{2};
    CHECK(keys_in(file) == "newer");
  }
}

}  // namespace
}  // namespace waggle::objects
