// Each entry begins with a marker, by which the reader finds the next one after damage.
#include "table/format/journal.hpp"

#include "base/limits.hpp"

#include <xxhash.h>

#include <optional>
#include <string_view>
#include <utility>

namespace waggle::objects {
namespace {

constexpr std::string_view journal_magic = "WAGGLEOT";
constexpr std::string_view entry_marker = "\xf7OBJ";
constexpr std::size_t journal_header_bytes = 28;
constexpr std::size_t entry_head_bytes = 16;  ///< marker, length, checksum

std::uint64_t salted_checksum(ByteView bytes, std::uint64_t salt) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), salt);
}

/// The body of the entry at the start of `rest`, if it is whole and its checksum matches.
std::optional<ByteView> entry_body(ByteView rest, std::uint64_t salt) {
  if (rest.size() < entry_head_bytes) return std::nullopt;
  const std::size_t length = load_le<std::uint32_t>(rest.subspan(4));
  if (length == 0 || length > limits::control_frame_bytes_max ||
      length > rest.size() - entry_head_bytes)
    return std::nullopt;
  const ByteView body = rest.subspan(entry_head_bytes, length);
  if (salted_checksum(body, salt) != load_le<std::uint64_t>(rest.subspan(8))) return std::nullopt;
  return body;
}

/// The last byte of an entry's body.
enum class EntryKind : std::uint8_t { record, held_record, state };

void append_entry(Bytes& out, std::uint64_t salt, Bytes body, EntryKind kind) {
  body.push_back(static_cast<std::byte>(kind));
  append(out, as_bytes(entry_marker));
  append_le(out, static_cast<std::uint32_t>(body.size()));
  append_le(out, salted_checksum(body, salt));
  append(out, body);
}

/// False if the body does not decode.
bool read_entry(ByteView body, const JournalVisitor& visit, JournalSummary& summary) {
  const auto kind = static_cast<EntryKind>(body.back());
  const ByteView encoded = body.first(body.size() - 1);
  if (kind == EntryKind::state) {
    auto state = TableState::decode(encoded);
    if (state) summary.state = *state;
    return state.has_value();
  }
  auto record = Record::decode(encoded);
  if (!record) return false;
  visit(*std::move(record), kind != EntryKind::record);
  return true;
}

}  // namespace

Bytes journal_header(std::uint64_t salt) {
  Bytes out = to_bytes(as_bytes(journal_magic));
  append_le(out, journal_version);
  append_le(out, salt);
  append_le(out, salted_checksum(out, 0));
  return out;
}

void append_journal_entry(Bytes& out, std::uint64_t salt, const Record& record, bool is_held) {
  append_entry(out, salt, record.encode(), is_held ? EntryKind::held_record : EntryKind::record);
}

void append_journal_state(Bytes& out, std::uint64_t salt, const TableState& state) {
  append_entry(out, salt, state.encode(), EntryKind::state);
}

Result<JournalSummary> read_journal(ByteView file, const JournalVisitor& visit) {
  const std::string_view text = as_text(file);
  if (file.size() < 12 || !text.starts_with(journal_magic)) return BaseError::malformed;
  if (load_le<std::uint32_t>(file.subspan(8)) > journal_version) return BaseError::unsupported;
  if (file.size() < journal_header_bytes) return BaseError::malformed;
  JournalSummary summary{load_le<std::uint64_t>(file.subspan(12)), journal_header_bytes, 0};
  const Bytes header = journal_header(summary.salt);
  if (!text.starts_with(as_text(header))) return BaseError::malformed;
  std::size_t at = journal_header_bytes;
  while ((at = text.find(entry_marker, at)) != std::string_view::npos) {
    const auto body = entry_body(file.subspan(at), summary.salt);
    if (!body || !read_entry(*body, visit, summary)) {
      ++at;
      continue;
    }
    summary.damaged_bytes += at - summary.valid_bytes;
    at += entry_head_bytes + body->size();
    summary.valid_bytes = at;
  }
  return summary;
}

}  // namespace waggle::objects
