// A taker's need is as old as its last answer, so an offer names several pieces.
#include "transfer/offers/supply.hpp"

#include "base/assert.hpp"
#include "transfer/offers/link_rates.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

/// In generations. A slower taker passes little on, so its copy is worth less.
constexpr unsigned slow_taker_penalty = 2;
/// An export goes after the second copy within the zone, whose taker can then export too.
constexpr unsigned export_penalty = 2;
/// The same for a cell that another zone has already, and can pass on.
constexpr unsigned exported_penalty = 3;
/// Zones that want the same cells get different ones among so many, and then exchange them.
constexpr std::uint64_t export_spread_pieces = 128;
/// So many pieces in a row belong to one zone's share.
constexpr Cell share_pieces = 4;
/// An offer to another zone begins at random among so many pieces of that zone's share.
constexpr std::uint64_t export_start_pieces = 16;
/// Neighbours can send a cell of a later generation, but only this node can send a first copy. So
/// it offers an overdue taker such a common cell only once for so many first copies.
constexpr Generation rare_generation_max = 1;
constexpr std::size_t first_copies_per_common = 24;
/// The best of so many takers is nearly as good as the best of all.
constexpr std::size_t compared_takers = 8;

auto* find_taker(auto& takers, SessionId session) {
  const auto found =
      std::ranges::find(takers, session, [](const auto& each) { return each.session; });
  return found == takers.end() ? nullptr : &*found;
}

bool has_any(const CellSet& need, const CellSet& cells, Cell end) {
  return need.first_in(cells).value_or(cells_max) < end;
}

}  // namespace

void Supply::add(CellRun run, Generation generation, bool is_from_faster) {
  const CellSet added = CellSet(run) - cells();
  if (added.empty()) return;
  for (std::size_t i = generation; i < at_most_.size(); ++i)
    at_most_.at(i) = at_most_.at(i) | added;
  if (is_from_faster) from_faster_ = from_faster_ | added;
}

void Supply::add_verified(CellRun run) {
  add(run, 0);
  verified_.add(run);
}

void Supply::remove(CellRun run) {
  for (CellSet& cells : at_most_) cells.remove(run);
  exported_.remove(run);
  verified_.remove(run);
  retaken_.remove(run);
  from_faster_.remove(run);
}

Generation Supply::generation_of(Cell cell) const {
  const auto first = std::ranges::partition_point(
      at_most_, [&](const CellSet& set) { return !set.contains(cell); });
  return static_cast<Generation>(
      std::min<std::ptrdiff_t>(first - at_most_.begin(), generation_max));
}

void Supply::count(CellRun piece, Copy copy) {
  if (copy == Copy::far) exported_ = exported_ | (CellSet(piece) & cells());
  if (copy != Copy::near) return;
  const Generation generation = generation_of(piece.first);
  for (std::size_t i = 0; i <= generation && i < generation_max; ++i) at_most_.at(i).remove(piece);
}

void Supply::uncount(CellRun piece, Copy copy) {
  if (copy == Copy::far) exported_.remove(piece);
  const Generation generation = generation_of(piece.first);
  if (copy != Copy::near || generation == 0) return;
  CellSet& lower = at_most_.at(generation - 1U);
  lower = lower | (CellSet(piece) & at_most_.at(generation));
}

void Supply::set_taker(SessionId session, const TakerLink& link, const NeedMessage& message,
                       std::uint32_t piece_cells) {
  Taker* taker = find_taker(takers_, session);
  if (taker == nullptr) {
    // If all nodes had their takers in the order of arrival, they would all offer to the same one.
    const std::size_t place = mix_seed(to_value(session)) % (takers_.size() + 1);
    taker = &*takers_.insert(takers_.begin() + static_cast<std::ptrdiff_t>(place), {session});
  }
  taker->link = &link;
  taker->piece_cells = std::min(piece_cells, message.piece_cells);
  taker->priority = message.priority;
  // A liar is convicted by the second copy of a failed chunk, so that must not wait behind its
  // further bytes. A taker that doubts this node names all cells.
  const bool is_doubted = message.verified_only.contains(cells_max - 1);
  taker->overdue = is_doubted ? message.overdue : message.overdue | message.verified_only;
  taker->verified_only = message.verified_only;
  taker->has_verified_only = !message.verified_only.empty();
  set_need(session, message.need);
}

void Supply::set_need(SessionId session, CellSet need) {
  Taker* taker = find_taker(takers_, session);
  if (taker == nullptr) return;
  taker->need = std::move(need);
  const bool is_ahead = taker->priority == NeedPriority::ahead;
  taker->awaited_end = is_ahead ? 0 : awaited_end(taker->need, taker->piece_cells);
  taker->need_count = taker->need.count();
  overdue_count_ -= taker->has_overdue ? 1 : 0;
  taker->has_overdue = taker->overdue.first_in(taker->need).has_value();
  overdue_count_ += taker->has_overdue ? 1 : 0;
  needed_ = needed_ | taker->need;
  if (++needs_since_sum_ < takers_.size() / 2) return;
  needs_since_sum_ = 0;
  needed_ = {};
  for (const Taker& each : takers_) needed_ = needed_ | each.need;
}

void Supply::set_accused(SessionId session, bool is_accused) {
  if (Taker* taker = find_taker(takers_, session)) taker->is_accused = is_accused;
}

void Supply::remove_taker(SessionId session) {
  set_need(session, {});
  std::erase_if(takers_, [&](const Taker& taker) { return taker.session == session; });
}

CellSet Supply::reserved() const {
  CellSet reserved;
  if (at_most_.front().empty()) return reserved;
  for (const Taker& taker : takers_) {
    if (taker.link->is_far || taker.link->is_slower || taker.link->is_silent) continue;
    const bool has_room = taker.priority != NeedPriority::prefetch && taker.link->full_count == 0;
    const Cell end = has_room ? cells_max : taker.awaited_end;
    if (has_any(taker.need, at_most_.front(), end))
      reserved = reserved | (taker.need & CellSet({0, end}));
  }
  return reserved & at_most_.front();
}

CellSet Supply::allowed(const Taker& taker, const CellSet& reserved) const {
  CellSet barred = taker.link->is_far ? reserved : CellSet();
  if (taker.link->is_faster) barred = barred | from_faster_;
  barred = barred - taker.overdue;
  if (taker.has_verified_only) barred = barred | (taker.verified_only - verified_);
  CellSet need = taker.need - barred;
  const bool spares_uplink = taker.has_overdue && !taker.link->is_far &&
                             first_copies_ < first_copies_per_common &&
                             need.first_in(at_most_.front());
  if (!spares_uplink) return need;
  // Neighbours can pass a failed chunk on only when one of them has had all of it again.
  const CellSet failed = (taker.overdue & taker.verified_only) - retaken_;
  return need & (at_most_.at(rare_generation_max) | failed);
}

unsigned Supply::near_step(const CellSet& need, Cell end) const {
  const auto lowest = std::ranges::partition_point(
      at_most_, [&](const CellSet& cells) { return !has_any(need, cells, end); });
  const auto generation = static_cast<unsigned>(lowest - at_most_.begin());
  const bool lags =
      generation == 0 && !exported_.empty() && (need & exported_).first_in(at_most_.front());
  return lags ? catch_up : first_copy + generation;
}

unsigned Supply::far_step(const CellSet& need, Cell end) const {
  const CellSet unexported = need - exported_;
  if (has_any(unexported, at_most_.front(), end)) return first_copy;
  return first_copy + (has_any(unexported, cells(), end) ? export_penalty : exported_penalty);
}

std::optional<Supply::Rank> Supply::rank_of(const Taker& taker, const CellSet& need) const {
  const auto first = need.first_in(cells());
  if (!first) return std::nullopt;
  if (const CellSet overdue = taker.has_overdue ? need & taker.overdue : CellSet();
      overdue.first_in(cells())) {
    // If second copies went before all first ones, a busy source would end up sending everything.
    const bool is_retaken = taker.has_verified_only && overdue.first_in(taker.verified_only);
    return is_retaken || overdue.first_in(at_most_.front()) ? Rank{Urgency::overdue}
                                                            : Rank{Urgency::awaited, first_copy};
  }
  const TakerLink& link = *taker.link;
  const bool is_awaited = *first < taker.awaited_end;
  // A taker that lags awaits only common cells, but must not lose each turn for that.
  const bool passes_on = !link.is_far && !link.is_slower;
  const Cell end = is_awaited && !passes_on ? taker.awaited_end : cells_max;
  Rank rank{is_awaited ? Urgency::awaited : Urgency::later,
            link.is_far ? far_step(need, end) : near_step(need, end)};
  // Only this node can start a cell on its way, so that does not wait until a reader gets there.
  // It goes after the first copies that are awaited, and before all second ones.
  if (passes_on && rank.step <= first_copy && !has_any(need, at_most_.front(), taker.awaited_end))
    rank = {Urgency::awaited, first_copy, 1};
  if (link.is_slower) rank.step += slow_taker_penalty;
  if (taker.is_accused) rank.step = std::max(rank.step, first_copy + 1);
  if (rank.step > first_copy) rank.load = link.load;
  if (taker.priority == NeedPriority::prefetch) rank.urgency = Urgency::prefetch;
  return rank;
}

std::optional<Supply::Choice> Supply::choose(TimePoint now, TimePoint& ready_at) const {
  if (!needed_.first_in(cells())) return std::nullopt;
  const Rank limit = overdue_count_ > 0
                         ? Rank{Urgency::overdue}
                         : Rank{Urgency::awaited, exported_.empty() ? first_copy : catch_up};
  const bool has_first_copy = needed_.first_in(at_most_.front()).has_value();
  std::optional<Choice> best;
  std::optional<CellSet> for_zone;
  std::size_t compared = 0;
  for (std::size_t i = 0; i < takers_.size(); ++i) {
    const bool is_enough = compared >= compared_takers && !has_first_copy;
    if (best && (best->rank <= limit || (is_enough && best->rank.urgency == limit.urgency))) break;
    const std::size_t index = (turn_ + i) % takers_.size();
    const Taker& taker = takers_[index];
    if (taker.need.empty() || taker.link->is_held()) continue;
    ++compared;
    std::optional<Rank> rank = rank_of(taker, taker.need);
    if (!rank || (best && *rank >= best->rank)) continue;
    if (taker.link->full_until > now) {
      ready_at = std::min(ready_at, taker.link->full_until);
      continue;
    }
    if (taker.link->is_far || taker.link->is_faster || taker.has_verified_only ||
        (taker.has_overdue && has_first_copy)) {
      if (!for_zone) for_zone = reserved();
      rank = rank_of(taker, allowed(taker, *for_zone));
    }
    if (rank && (!best || *rank < best->rank))
      best = {*rank, index, taker.link->offered_at, taker.need_count, taker.has_overdue};
  }
  return best;
}

// A zone's nodes do not know what the others export. So all nodes put the zones in the same ring,
// which differs from cell to cell, and each zone sends the cell to the next one.
CellSet Supply::share_of(const Taker& taker, const CellSet& cells) const {
  boost::container::small_vector<std::uint64_t, 8> rivals;
  for (const Taker& other : takers_) {
    const TakerLink& link = *other.link;
    if (link.is_far && !link.is_slower && link.zone != taker.link->zone && !other.need.empty())
      rivals.push_back(link.zone);
  }
  if (rivals.empty()) return cells;
  const Cell step = share_pieces * taker.piece_cells;
  const Cell end = std::min<Cell>(cells_max, cells.after(export_spread_pieces * taker.piece_cells));
  CellSet share;
  for (Cell at = *cells.first_from() / step; at < end / step;) {
    const auto order = [&](std::uint64_t zone) {
      return mix_seed(mix_seed(zone) + at) - mix_seed(mix_seed(taker.link->own_zone) + at);
    };
    if (std::ranges::all_of(rivals,
                            [&](auto zone) { return order(taker.link->zone) < order(zone); }))
      share.add({at * step, (at + 1) * step});
    at = cells.first_from((at + 1) * step).value_or(cells_max) / step;
  }
  return share & cells;
}

// In order, a zone's nodes would all offer the same cell.
Cell Supply::export_start(const Taker& taker, const CellSet& cells) const {
  const Cell first = *cells.first_from();
  const bool is_contested = std::ranges::any_of(takers_, [&](const Taker& other) {
    return &other != &taker && other.link->is_far && !other.link->is_slower &&
           other.need.contains(first);
  });
  if (!is_contested) return first;
  const std::uint64_t count =
      std::min<std::uint64_t>(cells.count(), export_start_pieces * taker.piece_cells);
  const std::uint64_t draw = mix_seed(mix_seed(to_value(taker.session)) + taker.need_count);
  return cells.after(draw % count) / taker.piece_cells * taker.piece_cells;
}

std::vector<OfferedPiece> Supply::rarest_of(const Taker& taker, CellSet cells) const {
  std::vector<OfferedPiece> rarest;
  const auto list = [&](const CellSet& among, Generation generation) {
    while (rarest.size() < OfferMessage::rarest_max) {
      const auto first = cells.first_in(among);
      if (!first) return;
      rarest.push_back({piece_at(cells, *first, taker.piece_cells), generation});
      cells.remove(rarest.back().cells);
    }
  };
  if (taker.link->is_far) {
    const CellSet unexported = cells - exported_;
    const CellSet share = unexported.empty() ? CellSet() : share_of(taker, unexported);
    const CellSet& others = unexported.empty() ? cells : unexported;
    const CellSet& best = share.empty() ? others : share;
    list(best & CellSet({export_start(taker, best), cells_max}), share.empty() ? 2 : 1);
    list(share, 1);
    list(unexported, 2);
    list(at_most_.back(), 2);
    return rarest;
  }
  // A taker that lags gets what other zones wait for first, so that it can export it.
  if (!exported_.empty()) {
    CellSet abroad;
    for (const Taker& other : takers_) {
      if (other.link->is_far && !other.link->is_slower) abroad = abroad | other.need;
    }
    list((at_most_.front() & abroad) - exported_, 1);
  }
  for (Generation generation = 0; generation <= generation_max; ++generation)
    list(at_most_.at(generation), std::min<Generation>(generation + 1, generation_max));
  return rarest;
}

Supply::Offer Supply::offer(const Choice& choice) {
  Taker& taker = takers_.at(choice.taker);
  turn_ = choice.taker + 1;
  Offer offer{.session = taker.session, .copy = taker.link->is_far ? Copy::far : Copy::near};
  if (taker.link->is_slower || taker.is_accused) offer.copy = Copy::slow;
  offer.message.cells = allowed(taker, taker.link->is_far ? reserved() : CellSet()) & cells();
  if (taker.has_verified_only) offer.message.verified = offer.message.cells & taker.verified_only;
  CellSet urgent = offer.message.cells;
  if (taker.has_overdue && urgent.first_in(taker.overdue)) {
    urgent = urgent & taker.overdue;
  } else if (urgent.first_from() < taker.awaited_end) {
    const CellSet awaited({0, taker.awaited_end});
    urgent = urgent & (offer.copy == Copy::near ? awaited | at_most_.front() : awaited);
  }
  // A verified piece can be passed on, or convict a liar, only once its chunk is complete.
  if (const auto first = urgent.first_in(offer.message.verified)) {
    urgent = CellSet(piece_at(urgent, *first, taker.piece_cells));
    if (taker.overdue.contains(*first)) turn_ = choice.taker;
  }
  offer.message.rarest = rarest_of(taker, std::move(urgent));
  WAGGLE_ASSERT(!offer.message.rarest.empty());
  const Generation generation = offer.message.rarest.front().generation;
  if (generation == 1 && !taker.link->is_far) ++first_copies_;
  if (generation > rare_generation_max + 1) first_copies_ = 0;
  if (offer.message.verified.overlaps(offer.message.rarest.front().cells))
    retaken_.add(offer.message.rarest.front().cells);
  taker.need.remove(offer.message.rarest.front().cells);
  count(offer.message.rarest.front().cells, offer.copy);
  return offer;
}

bool Supply::is_needed() const {
  return std::ranges::any_of(takers_, [](const Taker& taker) { return !taker.need.empty(); });
}

bool Supply::has_taker(SessionId session) const { return find_taker(takers_, session) != nullptr; }

bool Supply::wants_verified(SessionId session, CellRun piece) const {
  const Taker* taker = find_taker(takers_, session);
  return taker != nullptr && taker->verified_only.overlaps(piece);
}

void Supply::check_invariants() const {
  for (std::size_t i = 0; i < generation_max; ++i)
    WAGGLE_ASSERT((at_most_.at(i) - at_most_.at(i + 1)).empty());
  WAGGLE_ASSERT(((exported_ | verified_ | from_faster_) - cells()).empty());
  WAGGLE_ASSERT(
      std::cmp_equal(overdue_count_, std::ranges::count(takers_, true, &Taker::has_overdue)));
  for (const Taker& taker : takers_) WAGGLE_ASSERT((taker.need - needed_).empty());
}

}  // namespace waggle::transfer
