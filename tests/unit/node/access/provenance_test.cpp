// The access rule, the table that keeps its records, and their formats.
#include "base/limits.hpp"
#include "node/access/provenance_format.hpp"
#include "node/access/provenance_table.hpp"
#include "transfer/swarm/scope.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace waggle::node::provenance_test {

using content::AccessPolicy;
using content::Credential;
using content::Place;
using content::Protocol;

namespace {

constexpr AccessPolicy all_open{};
constexpr AccessPolicy all_challenge{true, true, true};

Place image(const std::string& name) { return Place::of(Protocol::oci, "https://r:443", name); }
Place model(const std::string& name) {
  return Place::of(Protocol::huggingface, "https://hub:443", name);
}
Digest numbered(std::size_t number) { return sha256_of(as_bytes(std::to_string(number))); }

std::vector<Digest> digests_in(const std::string& journal) {
  std::vector<Digest> found;
  decode_provenance_journal(
      as_bytes(journal), [&](const Digest& digest, const Supplier&) { found.push_back(digest); });
  return found;
}

}  // namespace

TEST_SUITE("node/provenance") {
  TEST_CASE("what came in under challenge needs the approval of its own place, under any setting") {
    const Provenance record(Supplier::of({image("r/ann"), Credential::caller}, all_challenge));
    for (const AccessPolicy& policy : {all_open, all_challenge}) {
      CHECK_FALSE(record.is_open_at("https://r:443", policy));
      CHECK(record.admits(image("r/ann"), policy));
      CHECK_FALSE(record.admits(image("r/bob"), policy));
      CHECK_FALSE(record.admits(Place::of(Protocol::oci, "http://r:80", "r/ann"), policy));
      CHECK_FALSE(record.admits(model("r/ann"), policy));
    }
  }

  TEST_CASE("what came in under open is protected once its own protocol is set to challenge") {
    const Provenance record(Supplier::of({image("r/ann"), Credential::caller}, all_open));
    CHECK(record.is_open({.huggingface = true, .objects = true}));
    CHECK_FALSE(record.is_open({.mirror = true}));
  }

  TEST_CASE("a blob without a record is open only while every protocol is") {
    CHECK(Provenance().is_open(all_open));
    CHECK_FALSE(Provenance().admits(image("r/ann"), {.objects = true}));
    CHECK_FALSE(Provenance(Supplier{image("")}).admits(image(""), all_challenge));
  }

  TEST_CASE("a file that a caller's token opened stays on the Hub port") {
    const Provenance record(Supplier::of({model("hf:gated"), Credential::caller}, all_open));
    CHECK(record.admits(model("hf:fork"), all_open));
    CHECK(record.is_open_at("https://hub:443", all_open));
    CHECK_FALSE(record.is_open_at("https://r:443", all_open));
    CHECK_FALSE(record.admits(image("r/bob"), all_open));
    CHECK_FALSE(record.admits(model("hf:fork"), all_challenge));
  }

  TEST_CASE("a file that the Hub gave to nobody in particular serves all its repositories") {
    Provenance record(Supplier::of({model("hf:a"), Credential::node}, all_challenge));
    CHECK_FALSE(record.admits(model("hf:b"), all_challenge));
    CHECK(record.add(Supplier::of({model("hf:a"), Credential::none}, all_challenge)));
    CHECK(record.admits(model("hf:b"), all_challenge));
    CHECK_FALSE(record.add(Supplier::of({model("hf:a"), Credential::caller}, all_challenge)));
  }

  TEST_CASE("the oldest supplier makes room, and long names stay distinct") {
    const std::string stem(1000, 'x');
    Provenance record;
    for (std::size_t i = 0; i <= limits::suppliers_per_blob_max; ++i)
      CHECK(record.add({image(stem + std::to_string(i))}));
    CHECK_FALSE(record.has(image(stem + "0")));
    CHECK(record.has_key(image(stem + "1").key()));
    CHECK_FALSE(record.has(image(image(stem + "1").name)));
  }

  TEST_CASE("a record outlives any number of others while its bytes are here") {
    ProvenanceTable table;
    const TimePoint later = TimePoint{} + ProvenanceTable::kept_without_bytes;
    for (std::size_t i = 0; i < 5000; ++i) table.add({}, numbered(i), {image("r/a")});
    table.add(later, numbered(1), {image("r/a")});
    CHECK(table.sweep(later, [](const Digest& digest) { return digest == numbered(0); }));
    CHECK(table.find(numbered(0)) != nullptr);
    CHECK(table.find(numbered(1)) != nullptr);
    CHECK(digests_in(table.journal()).size() == 2);
  }

  TEST_CASE("a damaged byte of the journal costs one record at most, and changes none") {
    ProvenanceTable table;
    const Supplier supplier{image("r/a"), Credential::node, Audience::place};
    for (std::size_t i = 0; i < 3; ++i) table.add({}, numbered(i), supplier);
    const std::string intact = table.journal();
    for (std::size_t at = 0; at < intact.size(); ++at) {
      std::string damaged = intact;
      ++damaged[at];
      std::size_t same = 0;
      const auto count = [&](const Digest&, const Supplier& found) {
        CHECK((found == supplier));
        ++same;
      };
      CHECK(decode_provenance_journal(as_bytes(damaged), count) > 0);
      CHECK(same >= 2);
      CHECK(digests_in(intact.substr(0, at)).size() < 3);
    }
  }

  TEST_CASE("an answer has the documented form, and no part of it decodes") {
    const Supplier supplier{{Protocol::huggingface, "s", "n"}, Credential::node, Audience::place};
    const ProvenanceMessage message{ProvenanceMessage::Kind::answer, Digest(), "k", {supplier}};
    const Bytes bytes = message.encode(1000);
    CHECK(to_hex(bytes) == "9402c42101" + std::string(64, '0') + "a16b919502a173a16e0102");
    CHECK((ProvenanceMessage::decode(bytes) == message));
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK_FALSE(ProvenanceMessage::decode(ByteView(bytes).first(size)).has_value());
  }

  TEST_CASE("an answer names the first suppliers that fit") {
    ProvenanceMessage message{ProvenanceMessage::Kind::answer, Digest()};
    for (const char letter : std::string("abcdefgh"))
      message.suppliers.push_back({image(std::string(250, letter))});
    const Bytes bytes = message.encode(1000);
    message.suppliers.resize(3);
    CHECK((ProvenanceMessage::decode(bytes) == message));
  }

  TEST_CASE("a scope is told from the server and from the suffixes after it") {
    CHECK(transfer::server_of("https://r:443 @place:ab") == "https://r:443");
    CHECK(std::string(transfer::scope_of("https://r:443 @approved 7 transient")) == "approved");
    CHECK(transfer::scope_of("https://r:443 7 transient").empty());
    CHECK(transfer::is_isolated("https://r:443 @place:ab again"));
  }
}

}  // namespace waggle::node::provenance_test
