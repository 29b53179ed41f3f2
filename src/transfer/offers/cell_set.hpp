// Sets of cells, the 16 KiB units in which the scheduler counts a blob's bytes.
// Wire form: docs/internals/wire-session.md.
#pragma once

#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"

#include <boost/container/small_vector.hpp>

#include <cstdint>
#include <optional>
#include "transfer/chunk.hpp"

namespace waggle::transfer {

using Cell = std::uint32_t;
inline constexpr Cell block_cells = limits::block_bytes / cell_bytes;
inline constexpr Cell cells_max = limits::blob_bytes_max / cell_bytes;

/// The cells [first, end).
struct CellRun {
  Cell first = 0;
  Cell end = 0;

  [[nodiscard]] std::uint32_t size() const { return end - first; }
  [[nodiscard]] bool empty() const { return end == first; }
  [[nodiscard]] bool overlaps(CellRun other) const {
    return first < other.end && other.first < end;
  }
  bool operator==(const CellRun&) const = default;
};

/// Of the chunks [first, end).
[[nodiscard]] CellRun cells_of(const BlobLayout& layout, std::uint32_t first, std::uint32_t end);
[[nodiscard]] inline CellRun cells_of(const BlobLayout& layout, ChunkIndex chunk) {
  return cells_of(layout, to_value(chunk), to_value(chunk) + 1);
}
/// @pre the blob has this cell
[[nodiscard]] inline ChunkIndex chunk_of(const BlobLayout& layout, Cell cell) {
  return layout.chunk_at(std::uint64_t{cell} * cell_bytes);
}

/// A bitmap whose equal words are stored once. Its size and the cost of its operations depend on
/// the ragged part where a download is under way, and not on the blob's length.
class CellSet {
 public:
  CellSet() = default;
  explicit CellSet(CellRun run);

  [[nodiscard]] bool empty() const { return spans_.empty(); }
  [[nodiscard]] std::uint64_t count() const;
  [[nodiscard]] bool contains(Cell cell) const { return first_from(cell) == cell; }
  [[nodiscard]] bool contains(CellRun run) const { return run_from(run.first, run.end) == run; }
  [[nodiscard]] bool overlaps(CellRun run) const {
    return first_from(run.first).value_or(cells_max) < run.end;
  }
  [[nodiscard]] std::optional<Cell> first_from(Cell cell = 0) const;
  [[nodiscard]] std::optional<Cell> first_in(const CellSet& other) const;
  /// The cell that has `count` others before it; cells_max if there are fewer.
  [[nodiscard]] Cell after(std::uint64_t count) const;
  /// The members in a row from `first` on, up to `limit`.
  [[nodiscard]] CellRun run_from(Cell first, Cell limit = cells_max) const;

  void add(CellRun run) { *this = *this | CellSet(run); }
  void remove(CellRun run) {
    if (overlaps(run)) *this = *this - CellSet(run);
  }
  [[nodiscard]] CellSet operator|(const CellSet& other) const;
  [[nodiscard]] CellSet operator&(const CellSet& other) const;
  [[nodiscard]] CellSet operator-(const CellSet& other) const;
  bool operator==(const CellSet&) const = default;

  /// Cells beyond limits::cell_spans_max spans are left out.
  [[nodiscard]] Bytes to_wire() const;
  /// Errors: malformed, limit_exceeded.
  [[nodiscard]] static Result<CellSet> from_wire(ByteView wire);

 private:
  /// The words [first, end) all have these bits, of which at least one is set.
  struct Span {
    std::uint32_t first = 0;
    std::uint32_t end = 0;
    std::uint64_t bits = 0;
    bool operator==(const Span&) const = default;
  };

  void append(Span span);
  template <typename Operation>
  [[nodiscard]] CellSet combine(const CellSet& other, Operation operation) const;

  boost::container::small_vector<Span, 8> spans_;  ///< ascending; neighbours differ
};

}  // namespace waggle::transfer
