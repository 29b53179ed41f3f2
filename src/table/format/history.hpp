// What a table knows about its own past: which writes it has received, and how far back its
// tombstones have been dropped. Format: docs/internals/objects-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "table/format/record.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

namespace waggle::objects {

/// A table that has received a write, and has no record of that name now, once had its tombstone.
/// This is how it recognises deleted records that a node brings back after a long absence.
class History {
 public:
  /// Beyond this, the writer that has been quiet for longest is forgotten.
  static constexpr std::size_t writers_max = 4096;

  /// The table has received every acknowledged write of that writer up to that clock.
  void note_received(const Version& version);
  void note_dropped_tombstone(std::uint64_t clock);
  /// The table has received all that the other one has.
  void adopt(const History& other);

  /// 0 if nothing is known of the writer.
  [[nodiscard]] std::uint64_t received_from(std::uint64_t writer) const;
  [[nodiscard]] bool has_dropped_tombstones() const { return newest_dropped_ > 0; }
  [[nodiscard]] std::size_t writer_count() const { return received_.size(); }
  /// @pre the table has no record of that name
  [[nodiscard]] bool proves_deleted(const Record& record) const;

  /// The clock of the newest dropped tombstone, then pairs of a writer and its clock.
  [[nodiscard]] std::vector<std::uint64_t> to_numbers() const;
  [[nodiscard]] static History from_numbers(std::span<const std::uint64_t> numbers);
  /// Rises with every change.
  [[nodiscard]] std::uint64_t change_count() const { return change_count_; }

 private:
  std::uint64_t newest_dropped_ = 0;
  std::map<std::uint64_t, std::uint64_t> received_;
  std::uint64_t change_count_ = 0;
};

/// What the journal keeps besides records.
struct TableState {
  /// The table began empty or was damaged, and has not been compared with a whole one since.
  bool is_partial = true;
  std::uint64_t writer = 0;  ///< under which this node writes
  History history;

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static Result<TableState> decode(ByteView bytes);
};

}  // namespace waggle::objects
