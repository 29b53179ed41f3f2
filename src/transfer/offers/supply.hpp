// What this node can send of one blob, who needs it, and which offer is the most useful.
// The rules and their reasons: docs/internals/scheduler.md.
#pragma once

#include "base/time.hpp"
#include "transfer/offers/offer_messages.hpp"

#include <array>
#include <compare>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// The other end of a session, for all blobs.
struct TakerLink {
  static constexpr std::uint32_t unsent_max = 12;

  std::uint64_t zone = 0, own_zone = 0;
  bool is_far = false;     ///< in another zone
  bool is_slower = false;  ///< than this node
  bool is_faster = false;
  bool is_silent = false;    ///< it has let an offer time out, and has not answered all since
  std::uint32_t unsent = 0;  ///< pieces that it has taken, and that still wait here
  std::uint32_t unanswered = 0;
  std::uint32_t piece_cells = 1;             ///< of its last offer
  unsigned full_count = 0;                   ///< times in a row that it had no room
  Duration shortest_trip = Duration::max();  ///< from an offer to its answer
  TimePoint full_until{};
  TimePoint offered_at{};
  std::uint8_t load = 0;  ///< of its last answer; see TakeMessage

  /// More offers would only queue up behind those that it has yet to answer, or behind its pieces.
  [[nodiscard]] bool is_held() const {
    return is_silent || (full_count > 0 && unanswered > 0) || unsent >= unsent_max;
  }
};

class Supply {
 public:
  enum class Urgency : std::uint8_t { overdue, awaited, later, prefetch };
  /// The steps of a rank. The further copies of a cell follow, one step for each generation.
  static constexpr unsigned catch_up = 0;    ///< it has left for another zone, but not for this one
  static constexpr unsigned first_copy = 1;  ///< this node has not sent it yet
  /// The lowest goes first.
  struct Rank {
    Urgency urgency{};
    unsigned step = catch_up;
    unsigned load = 0;  ///< of the taker
    auto operator<=>(const Rank&) const = default;
  };
  struct Choice {
    Rank rank;
    std::size_t taker = 0;
    TimePoint offered_at{};  ///< of that taker
    std::uint64_t need_count = 0;
    bool is_overdue = false;
  };
  /// Where a piece is sent: within the zone, out of it, or to a node that passes little on.
  enum class Copy : std::uint8_t { near, far, slow };
  struct Offer {
    SessionId session{};
    OfferMessage message;  ///< without tag and serial
    Copy copy{};           ///< as which its first piece has been counted
  };

  /// @param is_from_faster  such cells go to faster nodes only when they are overdue
  void add(CellRun run, Generation generation, bool is_from_faster = false);
  /// Also adds the cells that are not here yet, as ones that nobody else has.
  void add_verified(CellRun run);
  void remove(CellRun run);
  /// The piece has been sent once more.
  void count(CellRun piece, Copy copy);
  /// Takes count() back.
  void uncount(CellRun piece, Copy copy);

  /// @param link  must outlive the entry
  /// @param piece_cells  this node's limit
  void set_taker(SessionId session, const TakerLink& link, const NeedMessage& message,
                 std::uint32_t piece_cells);
  /// Does nothing for an unknown session.
  void set_need(SessionId session, CellSet need);
  /// Other nodes take little from an accused one. Does nothing for an unknown session.
  void set_accused(SessionId session, bool is_accused);
  void remove_taker(SessionId session);

  /// Takers of the same rank take turns.
  /// @param ready_at  is lowered to when a taker that had no room may be asked again
  [[nodiscard]] std::optional<Choice> choose(TimePoint now, TimePoint& ready_at) const;
  /// The taker counts as having taken the first piece. @pre nothing has changed since choose()
  [[nodiscard]] Offer offer(const Choice& choice);

  [[nodiscard]] const CellSet& cells() const { return at_most_.back(); }
  [[nodiscard]] bool is_needed() const;
  [[nodiscard]] bool has_taker(SessionId session) const;
  [[nodiscard]] bool wants_verified(SessionId session, CellRun piece) const;
  void check_invariants() const;

 private:
  struct Taker {
    SessionId session{};
    const TakerLink* link = nullptr;
    Cell awaited_end = 0;
    std::uint64_t need_count = 0;
    std::uint32_t piece_cells = 1;
    NeedPriority priority = NeedPriority::awaited;
    bool has_overdue = false, has_verified_only = false;
    CellSet need{}, overdue{}, verified_only{};
    bool is_accused = false;
  };

  [[nodiscard]] Generation generation_of(Cell cell) const;
  /// Unsent cells that a taker of this zone would take.
  [[nodiscard]] CellSet reserved() const;
  /// The part of its need that may be offered to the taker.
  [[nodiscard]] CellSet allowed(const Taker& taker, const CellSet& reserved) const;
  /// Empty if none of `need` is here.
  [[nodiscard]] std::optional<Rank> rank_of(const Taker& taker, const CellSet& need) const;
  /// Of the best cell of `need` before `end`, for a taker of this zone or another.
  /// @pre such a cell is here
  [[nodiscard]] unsigned near_step(const CellSet& need, Cell end) const;
  [[nodiscard]] unsigned far_step(const CellSet& need, Cell end) const;
  /// Those of the first cells that this zone should send to the taker's rather than to a third one.
  /// @pre `cells` is not empty
  [[nodiscard]] CellSet share_of(const Taker& taker, const CellSet& cells) const;
  /// Where the pieces for a taker in another zone begin. @pre `cells` is not empty
  [[nodiscard]] Cell export_start(const Taker& taker, const CellSet& cells) const;
  /// The pieces of `cells` that the taker should get first.
  [[nodiscard]] std::vector<OfferedPiece> rarest_of(const Taker& taker, CellSet cells) const;

  /// By generation: the cells of that or a lower one.
  std::array<CellSet, generation_max + 1> at_most_;
  CellSet exported_;  ///< sent to another zone
  CellSet verified_;
  CellSet from_faster_;
  CellSet retaken_;  ///< offered as verified
  std::vector<Taker> takers_;
  CellSet needed_;  ///< all that takers need, and what some needed until a moment ago
  std::size_t needs_since_sum_ = 0;
  std::size_t overdue_count_ = 0;  ///< of the takers
  std::size_t first_copies_ = 0;   ///< offered since the last copy of a common cell
  std::size_t turn_ = 0;           ///< the taker that is looked at first
};

}  // namespace waggle::transfer
