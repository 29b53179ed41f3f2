// The scheduler's messages on a session. Format: docs/internals/wire-session.md.
#pragma once

#include "base/ids.hpp"
#include "transfer/offers/cell_set.hpp"

#include <cstdint>
#include <vector>

namespace waggle::transfer {

/// Each sending of a cell raises its generation at both ends, so it is about the logarithm of the
/// cell's copies in a zone. The highest one stays.
using Generation = std::uint8_t;
inline constexpr Generation generation_max = 13;
inline constexpr std::uint32_t piece_cells_max = limits::wide_frame_bytes_max / cell_bytes;

/// Of a node's most urgent reader.
enum class NeedPriority : std::uint8_t {
  awaited,
  ahead,  ///< its client is still reading an earlier segment of the same object
  prefetch,
};

/// What the sender wants of the receiver. It replaces the sender's earlier statement.
struct NeedMessage {
  SwarmTag tag;
  CellSet need;
  CellSet wanted{};               ///< by its readers, from anywhere, and not here yet
  CellSet expected{};             ///< what the sender has, has taken or is fetching
  CellSet importing{};            ///< what it would take from other zones, for its own
  CellSet overdue{};              ///< a reader has waited long for these
  CellSet verified_only{};        ///< these are wanted only from a verified chunk
  std::uint32_t piece_cells = 1;  ///< the most that it takes at once; a power of two
  NeedPriority priority = NeedPriority::awaited;
  bool is_partial = false;    ///< see WantState
  bool is_in_order = false;   ///< see WantRangesMessage
  bool can_fetch = false;     ///< the origin has neither refused nor failed it
  bool is_listening = false;  ///< it gets the blob by multicast
  std::uint32_t accused = 0;  ///< the short name of a node that has sent wrong bytes as verified
};

struct OfferedPiece {
  CellRun cells;
  /// That its taker gets. Between zones, 1 marks a piece that the taker's zone should get from the
  /// sender's, and the taker counts from 0 again.
  Generation generation = generation_max;
  bool operator==(const OfferedPiece&) const = default;
};

/// The sender has room for one piece.
struct OfferMessage {
  static constexpr std::size_t rarest_max = 6;

  SwarmTag tag;
  std::uint32_t serial = 0;
  CellSet cells;                     ///< any of these may be taken
  std::vector<OfferedPiece> rarest;  ///< the sender's choice among them, best first
  CellSet verified{};  ///< those of them that the taker wants only from a verified chunk
};

/// The answer to every offer.
struct TakeMessage {
  static constexpr std::uint8_t load_max = 16;

  SwarmTag tag;
  std::uint32_t serial = 0;
  CellRun piece{};               ///< within one chunk; empty: it takes nothing
  bool is_full = false;          ///< it would have taken a piece, but has no room
  CellSet need{};                ///< without the piece
  std::uint8_t load = load_max;  ///< how full its window is; load_max if it takes nothing
};

/// The sender no longer has a piece that was taken from it.
struct WithdrawMessage {
  SwarmTag tag;
  CellRun piece;
};

}  // namespace waggle::transfer
