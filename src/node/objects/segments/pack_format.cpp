// The journal has fixed-size entries, so that a million are read in a fraction of a second.
#include "node/objects/segments/pack_format.hpp"

#include "base/msg.hpp"
#include "node/system/journal_frame.hpp"

#include <vector>

namespace waggle::node {
namespace {

constexpr std::uint64_t record_format_version = 1;
constexpr std::size_t packed_head_bytes = 16;
constexpr std::size_t pack_entry_bytes = 16;
constexpr std::size_t pack_head_bytes = 33;
constexpr std::size_t pack_entries_per_frame = 4000;

// The first byte of a frame.
constexpr unsigned removal_frame = 0;
constexpr unsigned pack_frame = 1;
constexpr unsigned duplicate_flag = 2;
constexpr unsigned objects_flag = 4;
constexpr unsigned pin_flag = 8;

}  // namespace

Bytes encode_record(const content::CachedRecord& record) {
  MsgWriter out;
  out.array(8).uint(record_format_version).bin(record.name.bytes()).bin(as_bytes(record.label));
  out.uint(record.tags[0]).uint(record.tags[1]).bin(as_bytes(record.description));
  return out.uint(record.offset).bin(as_bytes(record.bytes)).take();
}

Result<content::CachedRecord> decode_record(ByteView body) {
  MsgLimits bounds;
  bounds.bin_bytes = content::CachedRecord::bytes_max;
  MsgReader in = MsgReader::parse(body, bounds);
  if (in.uint() != record_format_version) return BaseError::malformed;
  content::CachedRecord record;
  record.name = Digest(DigestAlgorithm::sha256, in.bin_array<32>());
  record.label = as_text(in.bin());
  for (std::uint64_t& tag : record.tags) tag = in.uint();
  record.description = as_text(in.bin());
  record.offset = in.uint(INT64_MAX);
  record.bytes = as_text(in.bin());
  if (!in.done()) return in.error();
  return record;
}

void append_to_pack(Bytes& pack, std::uint64_t confirmed_unix_ms, ByteView body) {
  append_le<std::uint64_t>(pack, XXH3_64bits_withSeed(body.data(), body.size(), confirmed_unix_ms));
  append_le(pack, confirmed_unix_ms);
  append(pack, body);
}

std::optional<PackedRecord> read_from_pack(ByteView entry) {
  if (entry.size() < packed_head_bytes) return std::nullopt;
  const auto time = load_le<std::uint64_t>(entry.subspan(8));
  const ByteView body = entry.subspan(packed_head_bytes);
  if (XXH3_64bits_withSeed(body.data(), body.size(), time) != load_le<std::uint64_t>(entry))
    return std::nullopt;
  return PackedRecord{time, to_bytes(body)};
}

void journal_pack(Bytes& journal, const PackHead& pack, std::span<const PackEntry> entries) {
  while (!entries.empty()) {
    Bytes body{static_cast<std::byte>(pack_frame | (pack.is_duplicate ? duplicate_flag : 0) |
                                      (pack.has_objects ? objects_flag : 0) |
                                      (pack.is_for_pin ? pin_flag : 0))};
    append(body, pack.digest.bytes());
    const std::size_t count = std::min(entries.size(), pack_entries_per_frame);
    for (const PackEntry& entry : entries.first(count)) {
      append_le(body, entry.key);
      append_le(body, entry.offset);
      append_le(body, entry.size);
    }
    append(journal, journal_frame(body));
    entries = entries.subspan(count);
  }
}

void journal_removal(Bytes& journal, DirectoryKey key) {
  Bytes body{std::byte{removal_frame}};
  append_le(body, key);
  append(journal, journal_frame(body));
}

bool replay_pack_journal(ByteView journal, const PackJournalVisitor& visitor) {
  if (!as_text(journal).starts_with(pack_journal_header)) return false;
  journal = journal.subspan(pack_journal_header.size());
  std::vector<PackEntry> entries;
  while (const auto body = take_journal_frame(journal)) {
    const auto kind = std::to_integer<unsigned>(body->empty() ? std::byte() : body->front());
    if (kind == removal_frame && body->size() == 1 + sizeof(DirectoryKey)) {
      visitor.removal(load_le<DirectoryKey>(body->subspan(1)));
      continue;
    }
    if ((kind & ~(duplicate_flag | objects_flag | pin_flag)) != pack_frame ||
        body->size() < pack_head_bytes || (body->size() - pack_head_bytes) % pack_entry_bytes != 0)
      return false;
    entries.clear();
    for (ByteView rest = body->subspan(pack_head_bytes); !rest.empty();
         rest = rest.subspan(pack_entry_bytes)) {
      entries.push_back({load_le<DirectoryKey>(rest), load_le<std::uint32_t>(rest.subspan(8)),
                         load_le<std::uint32_t>(rest.subspan(12))});
    }
    const Digest digest(DigestAlgorithm::sha256, body->subspan(1, 32));
    visitor.pack(
        {digest, (kind & duplicate_flag) != 0, (kind & objects_flag) != 0, (kind & pin_flag) != 0},
        entries);
  }
  return journal.empty();
}

}  // namespace waggle::node
