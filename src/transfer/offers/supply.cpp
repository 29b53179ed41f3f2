// A taker's need is as old as its last answer, so an offer names several pieces.
#include "transfer/offers/supply.hpp"

#include "base/assert.hpp"
#include "transfer/offers/link_rates.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// In generations. A slower taker passes little on, so its copy is worth less.
constexpr unsigned slow_taker_penalty = 2;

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
  verified_.remove(run);
  from_faster_.remove(run);
}

Generation Supply::generation_of(Cell cell) const {
  const auto first = std::ranges::partition_point(
      at_most_, [&](const CellSet& set) { return !set.contains(cell); });
  return static_cast<Generation>(
      std::min<std::ptrdiff_t>(first - at_most_.begin(), generation_max));
}

void Supply::raise(CellRun piece) {
  const Generation generation = generation_of(piece.first);
  for (std::size_t i = 0; i <= generation && i < generation_max; ++i) at_most_.at(i).remove(piece);
}

void Supply::lower(CellRun piece) {
  const Generation generation = generation_of(piece.first);
  if (generation == 0) return;
  CellSet& lower = at_most_.at(generation - 1U);
  lower = lower | (CellSet(piece) & at_most_.at(generation));
}

Supply::Taker* Supply::find(SessionId session) {
  const auto found = std::ranges::find(takers_, session, &Taker::session);
  return found == takers_.end() ? nullptr : &*found;
}

void Supply::set_taker(SessionId session, const TakerLink& link, const NeedMessage& message,
                       std::uint32_t piece_cells) {
  Taker* taker = find(session);
  if (taker == nullptr) {
    // If all nodes had their takers in the order of arrival, they would all offer to the same one.
    const std::size_t place = mix_seed(to_value(session)) % (takers_.size() + 1);
    taker = &*takers_.insert(takers_.begin() + static_cast<std::ptrdiff_t>(place), {session});
  }
  taker->link = &link;
  taker->piece_cells = std::min(piece_cells, message.piece_cells);
  taker->is_prefetch = message.is_prefetch;
  taker->overdue = message.overdue;
  taker->verified_only = message.verified_only;
  taker->has_verified_only = !message.verified_only.empty();
  set_need(session, message.need);
}

void Supply::set_need(SessionId session, CellSet need) {
  Taker* taker = find(session);
  if (taker == nullptr) return;
  taker->need = std::move(need);
  taker->awaited_end = awaited_end(taker->need, taker->piece_cells);
  taker->has_overdue = taker->overdue.first_in(taker->need).has_value();
}

void Supply::remove_taker(SessionId session) {
  std::erase_if(takers_, [&](const Taker& taker) { return taker.session == session; });
}

CellSet Supply::reserved() const {
  CellSet reserved;
  if (at_most_.front().empty()) return reserved;
  for (const Taker& taker : takers_) {
    if (taker.link->is_far || taker.link->is_slower || taker.link->is_silent) continue;
    if (taker.need.first_in(at_most_.front()).value_or(cells_max) < taker.awaited_end)
      reserved = reserved | (taker.need & CellSet({0, taker.awaited_end}));
  }
  return reserved & at_most_.front();
}

CellSet Supply::allowed(const Taker& taker, const CellSet& reserved) const {
  CellSet barred = taker.link->is_far ? reserved : CellSet();
  if (taker.link->is_faster) barred = barred | from_faster_;
  barred = barred - taker.overdue;
  if (taker.has_verified_only) barred = barred | (taker.verified_only - verified_);
  return taker.need - barred;
}

std::optional<Supply::Rank> Supply::rank_of(const Taker& taker, const CellSet& need,
                                            const std::optional<Choice>& best) const {
  if (taker.has_overdue && (need & taker.overdue).first_in(cells())) {
    const Rank rank{Urgency::overdue, 0};
    return !best || rank < best->rank ? std::optional(rank) : std::nullopt;
  }
  const unsigned penalty = taker.link->is_slower ? slow_taker_penalty : 0;
  for (const Urgency urgency : {Urgency::awaited, Urgency::later}) {
    Rank rank{taker.is_prefetch ? Urgency::prefetch : urgency, generation_max + penalty};
    if (best && rank.urgency > best->rank.urgency) break;
    if (best && rank.urgency == best->rank.urgency) {
      if (best->rank.generation <= penalty) break;
      rank.generation = std::min(rank.generation, best->rank.generation - 1);
    }
    const Cell end = urgency == Urgency::awaited ? taker.awaited_end : cells_max;
    const auto has_any = [&](unsigned generation) {
      return need.first_in(at_most_.at(generation - penalty)).value_or(cells_max) < end;
    };
    if (!has_any(rank.generation)) continue;
    while (rank.generation > penalty && has_any(rank.generation - 1)) --rank.generation;
    return rank;
  }
  return std::nullopt;
}

std::optional<Supply::Choice> Supply::choose(TimePoint now, TimePoint& ready_at) const {
  std::optional<Choice> best;
  std::optional<CellSet> for_zone;
  for (std::size_t i = 0; i < takers_.size() && !cells().empty(); ++i) {
    const std::size_t index = (turn_ + i) % takers_.size();
    const Taker& taker = takers_[index];
    if (taker.need.empty() || taker.link->is_held()) continue;
    std::optional<Rank> rank = rank_of(taker, taker.need, best);
    if (rank && taker.link->full_until > now) {
      ready_at = std::min(ready_at, taker.link->full_until);
      continue;
    }
    if (rank && (taker.link->is_far || taker.link->is_faster || taker.has_verified_only)) {
      if (!for_zone) for_zone = reserved();
      rank = rank_of(taker, allowed(taker, *for_zone), best);
    }
    if (rank) best = {*rank, index};
  }
  return best;
}

Supply::Offer Supply::offer(const Choice& choice) {
  Taker& taker = takers_.at(choice.taker);
  turn_ = choice.taker + 1;
  Offer offer{.session = taker.session, .is_counted = !taker.link->is_slower};
  offer.message.cells = allowed(taker, taker.link->is_far ? reserved() : CellSet()) & cells();
  CellSet rest = offer.message.cells;
  if (choice.rank.urgency == Urgency::overdue) {
    rest = rest & taker.overdue;
  } else if (rest.first_from() < taker.awaited_end) {
    rest = rest & CellSet({0, taker.awaited_end});
  }
  std::vector<OfferedPiece>& rarest = offer.message.rarest;
  for (Generation generation = 0; generation <= generation_max;) {
    const auto first = rest.first_in(at_most_.at(generation));
    if (!first || rarest.size() == OfferMessage::rarest_max) {
      ++generation;
      continue;
    }
    const CellRun piece = piece_at(rest, *first, taker.piece_cells);
    rarest.push_back({piece, std::min<Generation>(generation + 1, generation_max)});
    rest.remove(piece);
  }
  WAGGLE_ASSERT(!rarest.empty());
  taker.need.remove(rarest.front().cells);
  if (offer.is_counted) raise(rarest.front().cells);
  return offer;
}

bool Supply::is_needed() const {
  return std::ranges::any_of(takers_, [](const Taker& taker) { return !taker.need.empty(); });
}

void Supply::check_invariants() const {
  for (std::size_t i = 0; i < generation_max; ++i)
    WAGGLE_ASSERT((at_most_.at(i) - at_most_.at(i + 1)).empty());
  WAGGLE_ASSERT(((verified_ | from_faster_) - cells()).empty());
}

}  // namespace waggle::transfer
