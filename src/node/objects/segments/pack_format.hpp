// The bytes of a record, of a pack of records, and of the journal that indexes the packs. Formats:
// docs/internals/cache-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "content/segments/record.hpp"
#include "node/objects/segments/partitions.hpp"

#include <functional>
#include <optional>
#include <span>
#include <string_view>

namespace waggle::node {

/// Without `confirmed` and `source`. It is the same on disk and between nodes.
[[nodiscard]] Bytes encode_record(const content::CachedRecord& record);
[[nodiscard]] Result<content::CachedRecord> decode_record(ByteView body);

/// A record as a pack has it.
struct PackedRecord {
  std::uint64_t confirmed_unix_ms = 0;  ///< 0: outdated
  Bytes body;
};
void append_to_pack(Bytes& pack, std::uint64_t confirmed_unix_ms, ByteView body);
/// nullopt if the bytes are damaged.
[[nodiscard]] std::optional<PackedRecord> read_from_pack(ByteView entry);

inline constexpr std::string_view pack_journal_header = "waggle-packs-1\n";

struct PackEntry {
  DirectoryKey key = 0;
  std::uint32_t offset = 0;
  std::uint32_t size = 0;
  bool operator==(const PackEntry&) const = default;
};
struct PackHead {
  Digest digest;
  bool is_duplicate = false;  ///< its records came from other nodes
  bool has_objects = true;    ///< false: only descriptions and listings
  bool is_for_pin = false;    ///< it describes objects that were pinned
};
void journal_pack(Bytes& journal, const PackHead& pack, std::span<const PackEntry> entries);
void journal_removal(Bytes& journal, DirectoryKey key);

struct PackJournalVisitor {
  std::function<void(const PackHead&, std::span<const PackEntry>)> pack;
  std::function<void(DirectoryKey)> removal;
};
/// Stops at the first bad frame. Returns true if there was none.
bool replay_pack_journal(ByteView journal, const PackJournalVisitor& visitor);

}  // namespace waggle::node
