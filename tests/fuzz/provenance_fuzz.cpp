// Provenance from a member and from the journal, and the access rule on what was decoded.
#include "base/limits.hpp"
#include "node/access/provenance_format.hpp"
#include "node/access/provenance_table.hpp"
#include "node/system/journal_frame.hpp"
#include "target.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace waggle::fuzz {
namespace {

using content::Credential;
using content::Place;
using content::Protocol;
using node::Audience;
using node::ProvenanceMessage;
using node::Supplier;
using Records = std::vector<std::pair<Digest, Supplier>>;

void check_limits(const Supplier& supplier) {
  expect(supplier.place.protocol <= Protocol::object && supplier.credential <= Credential::caller &&
             supplier.audience <= Audience::place,
         "a supplier has only known enumerators");
  expect(
      std::max(supplier.place.server.size(), supplier.place.name.size()) <= Place::text_bytes_max,
      "the texts of a place are bounded");
}

void check_access(const std::vector<Supplier>& suppliers) {
  constexpr content::AccessPolicy challenge{true, true, true};
  node::Provenance provenance;
  for (const Supplier& supplier : suppliers) {
    check_limits(supplier);
    provenance.add(supplier);
    expect(!provenance.add(supplier), "a repeated supplier changes nothing");
    expect(supplier.place.name.empty() || provenance.admits(supplier.place, challenge),
           "the latest supplier's callers are admitted");
  }
  expect(provenance.suppliers().size() <= limits::suppliers_per_blob_max, "suppliers are bounded");
  const Place stranger{Protocol::oci, "r.test", std::string(Place::text_bytes_max + 1, 'x')};
  expect(!provenance.admits(stranger, challenge) && !provenance.is_open_at("r.test", challenge),
         "under challenge, no record opens a blob to another repository");
  if (!suppliers.empty() && provenance.is_open({}))
    expect(std::ranges::count(suppliers, Audience::everybody, &Supplier::audience) > 0,
           "a blob is open only if a supplier has opened it");
}

void run_message(ByteView bytes) {
  const auto message = ProvenanceMessage::decode(bytes);
  if (!message) return;
  expect(message->suppliers.size() <= limits::suppliers_per_blob_max, "an answer is bounded");
  expect(ProvenanceMessage::decode(message->encode(bytes.size())) == message,
         "a message survives a round trip within its original size");
  const Bytes half = message->encode(bytes.size() / 2);
  const auto cut = ProvenanceMessage::decode(half);
  expect(cut && (half.size() <= bytes.size() / 2 || cut->suppliers.empty()) &&
             std::ranges::mismatch(cut->suppliers, message->suppliers).in1 == cut->suppliers.end(),
         "a shortened answer fits, and keeps the first suppliers");
  check_access(message->suppliers);
}

/// The records, and the number of skipped bytes.
std::pair<Records, std::size_t> read_journal(ByteView file) {
  Records records;
  const std::size_t skipped = node::decode_provenance_journal(
      file, [&](const Digest& digest, const Supplier& one) { records.emplace_back(digest, one); });
  return {records, skipped};
}

std::vector<Supplier> sample_suppliers() {
  return {{{Protocol::oci, "r.test", ""}, Credential::node, Audience::protocol},
          {{Protocol::oci, "r.test", "r.test/app"}, Credential::caller, Audience::place},
          {{Protocol::huggingface, "hub", "hf:a/b"}, Credential::none, Audience::everybody},
          {Place::of(Protocol::object, "s3", std::string(Place::text_bytes_max, 'b'))}};
}

/// Each string of the input becomes a record with a valid checksum, or is taken as it is.
void run_journal(Input input) {
  Bytes file = bytes_of(node::provenance_journal_header);
  while (!input.empty()) {
    const bool is_framed = input.byte() % 2 == 0;
    append(file, is_framed ? node::journal_frame(input.string()) : to_bytes(input.string()));
  }
  const std::pair last(sha256_of({}), sample_suppliers()[1]);
  append(file, node::encode_provenance_record(last.first, last.second));
  const Records records = read_journal(file).first;
  expect(!records.empty() && records.back() == last, "damage does not hide a later record");

  node::ProvenanceTable table;
  std::vector<Supplier> all;
  for (const auto& [digest, supplier] : records) {
    table.add(TimePoint(), digest, supplier);
    all.push_back(supplier);
  }
  check_access(all);
  const auto [rewritten, skipped] = read_journal(as_bytes(table.journal()));
  expect(skipped == 0, "a rewritten journal is intact");
  std::map<Digest, std::vector<Supplier>> by_blob;
  for (const auto& [digest, supplier] : rewritten) by_blob[digest].push_back(supplier);
  for (const auto& [digest, supplier] : records)
    expect(table.find(digest)->suppliers() == by_blob[digest], "a rewrite keeps every supplier");
}

void run(ByteView bytes) {
  run_message(bytes);
  run_journal(Input(bytes));
}

std::vector<Bytes> seeds() {
  const Digest digest = sha256_of({});
  const std::vector<Supplier> suppliers = sample_suppliers();
  std::vector<Supplier> most;
  while (most.size() < limits::suppliers_per_blob_max)
    most.push_back({{Protocol::oci, "s", std::to_string(most.size())}});
  const std::string key = suppliers[1].place.key();
  using Kind = ProvenanceMessage::Kind;
  std::vector<Bytes> inputs{ProvenanceMessage{Kind::question, digest, key}.encode(SIZE_MAX)};
  for (const auto& list : {suppliers, most}) {
    inputs.push_back(ProvenanceMessage{Kind::answer, digest, key, list}.encode(SIZE_MAX));
    Bytes& journal = inputs.emplace_back();
    for (const Supplier& supplier : list) {
      const Bytes record = node::encode_provenance_record(digest, supplier);
      journal.push_back(std::byte{0});
      append_string(journal, ByteView(record).subspan(node::journal_frame({}).size()));
    }
  }
  return inputs;
}

const Target target("provenance", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
