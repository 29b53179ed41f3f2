// What the scheduler concludes from link tests: the size of a piece, and who is slower than whom.
#pragma once

#include "base/time.hpp"
#include "transfer/links/status_board.hpp"
#include "transfer/offers/offer_messages.hpp"

#include <algorithm>
#include <bit>

namespace waggle::transfer {

/// [bytes/s]. A link that has not been tested counts as 1 Gb/s.
[[nodiscard]] inline double rate_of(const NodeStatus& node) {
  return node.rate > 0 ? static_cast<double>(node.rate) : 125e6;
}

/// No error of a test is that large, so the node need not have confirmed it.
[[nodiscard]] inline bool is_much_slower(const NodeStatus& node, const NodeStatus& other) {
  return node.rate > 0 && 4 * node.rate < other.rate;
}

[[nodiscard]] inline bool is_slower(const NodeStatus& node, const NodeStatus& other) {
  return (node.is_slow && is_clearly_faster(other.rate, node.rate)) || is_much_slower(node, other);
}

[[nodiscard]] inline Duration link_time(const NodeStatus& node, std::uint64_t cells) {
  return from_seconds(static_cast<double>(cells * cell_bytes) / rate_of(node));
}

/// A hop takes about a dozen pieces' time, so they are small beside the blob. Each costs three
/// messages, so they last at least some hundred microseconds, and have 32 KiB unless the link is
/// slow.
[[nodiscard]] inline std::uint32_t piece_cells_for(const NodeStatus& node,
                                                   const BlobLayout& layout) {
  constexpr double pieces_per_blob = 2048;
  constexpr double piece_seconds_min = 0.0006;
  constexpr double piece_seconds_max = 0.004;
  constexpr double slow_rate = 4e6;
  const double bytes =
      std::clamp(static_cast<double>(layout.size()) / pieces_per_blob,
                 rate_of(node) * piece_seconds_min, rate_of(node) * piece_seconds_max);
  const std::uint64_t least = rate_of(node) < slow_rate ? 1 : 2;
  const std::uint64_t most =
      std::min<std::uint64_t>(piece_cells_max, layout.chunk_bytes() / cell_bytes);
  const auto cells = static_cast<std::uint64_t>(bytes) / cell_bytes;
  return static_cast<std::uint32_t>(std::bit_floor(std::clamp(cells, least, most)));
}

/// The largest piece that a session carries.
[[nodiscard]] inline std::uint32_t frame_cells_max(bool is_wide) {
  return is_wide ? piece_cells_max : block_cells;
}

/// The piece that begins at `first`: the cells in a row up to the next multiple of its size.
[[nodiscard]] inline CellRun piece_at(const CellSet& cells, Cell first, std::uint32_t piece_cells) {
  return cells.run_from(first, (first / piece_cells + 1) * piece_cells);
}

/// Needed cells before the result are *awaited*: a reader gets to them soon.
[[nodiscard]] inline Cell awaited_end(const CellSet& need, std::uint32_t piece_cells) {
  constexpr std::uint64_t awaited_pieces = 256;
  return need.after(awaited_pieces * piece_cells);
}

}  // namespace waggle::transfer
