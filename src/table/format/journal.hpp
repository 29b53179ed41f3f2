// The file in which a node keeps its object table: a header, then records in any order. Format:
// docs/internals/objects-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "table/format/history.hpp"
#include "table/format/record.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

namespace waggle::objects {

inline constexpr std::uint32_t journal_version = 1;
/// What an entry takes besides its record.
inline constexpr std::size_t journal_entry_overhead_bytes = 17;

/// @param salt  seeds the checksums, so that no client can put a valid entry into a key or object
[[nodiscard]] Bytes journal_header(std::uint64_t salt);
/// @param is_held  this node keeps the record's pieces
void append_journal_entry(Bytes& out, std::uint64_t salt, const Record& record, bool is_held);
/// It must follow the records that it speaks of. The last one counts.
void append_journal_state(Bytes& out, std::uint64_t salt, const TableState& state);

struct JournalSummary {
  std::uint64_t salt = 0;
  std::uint64_t valid_bytes = 0;    ///< up to the end of the last valid entry
  std::uint64_t damaged_bytes = 0;  ///< skipped between valid entries
  std::optional<TableState> state{};
};
using JournalVisitor = std::function<void(Record record, bool is_held)>;

/// Visits every valid entry; damaged ones and a torn end are skipped.
/// Errors: unsupported (a newer format), malformed (no valid header).
[[nodiscard]] Result<JournalSummary> read_journal(ByteView file, const JournalVisitor& visit);

}  // namespace waggle::objects
