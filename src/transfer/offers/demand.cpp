// Peers learn of a shrinking need from the answers to their offers. All else is news for them.
#include "transfer/offers/demand.hpp"

#include "base/assert.hpp"

namespace waggle::transfer {
namespace {

/// A fetch that brings nothing for so long is not counted on, so its cells may come from peers.
constexpr Duration stalled_fetch_time = std::chrono::seconds(2);

}  // namespace

CellSet Demand::wanted_by_readers() const {
  const BlobLayout& layout = blob_.layout();
  if (!readers_.are_sparse()) return CellSet(cells_of(layout, 0, layout.chunk_count()));
  CellSet wanted;
  for (auto first = readers_.next_wanted(0); first;) {
    std::uint32_t end = *first + 1;
    while (end < layout.chunk_count() && readers_.wants(ChunkIndex{end})) ++end;
    wanted.add(cells_of(layout, *first, end));
    first = end < layout.chunk_count() ? readers_.next_wanted(end) : std::nullopt;
  }
  return wanted;
}

bool Demand::update(TimePoint now, bool is_active) {
  const BlobLayout& layout = blob_.layout();
  CellSet fetching;
  for (const auto& [id, fetch] : fetches_.all()) {
    const bool is_stalled = now - fetch.last_progress >= stalled_fetch_time;
    if (!fetch.canceled && !fetch.is_hedge && !is_stalled && fetch.next < fetch.end)
      fetching.add(cells_of(layout, fetch.next, fetch.end));
  }
  CellSet coming = fetching | upcoming_;
  for (const auto& [key, download] : downloads_.requested()) {
    if (download.state != Download::State::late) coming.add(cells_of(layout, key.second));
  }
  fetching_ = fetching - hedged_;
  if (!hedged_.empty()) coming = coming - hedged_;
  const std::tuple basis(readers_.version(), is_active, readers_.are_sparse());
  if (basis_ == basis && coming == coming_) return std::exchange(has_news_, false);
  if (std::exchange(basis_, basis) != basis) {
    wanted_ = is_active ? wanted_by_readers() : CellSet();
    failed_ = {};
    for (const auto& [chunk, retry] : arriving_.failures()) {
      if (!blob_.has(chunk)) failed_.add(cells_of(layout, chunk));
      if (arriving_.is_pull_only(chunk)) wanted_.remove(cells_of(layout, chunk));
    }
  }
  has_news_ = has_news_ || (coming - secured_) != (coming_ - secured_);
  coming_ = std::move(coming);
  const CellSet before = std::exchange(need_, wanted_ - secured_ - coming_);
  return std::exchange(has_news_, false) || before != need_;
}

CellSet Demand::awaited_for(TimePoint now, Duration time) const {
  CellSet cells;
  for (const auto& [id, reader] : readers_.all()) {
    const auto chunk = readers_.next_chunk(reader);
    if (chunk && !blob_.has(*chunk) && !reader.is_ahead && now - reader.verified_since >= time)
      cells.add(cells_of(blob_.layout(), *chunk));
  }
  return cells;
}

void Demand::mark_overdue(TimePoint now, Duration patience, const CellSet& at_peers) {
  const CellSet overdue = awaited_for(now, patience);
  hedged_ = overdue & at_peers;
  has_news_ = has_news_ || (overdue - overdue_).first_in(need_);
  overdue_ = (overdue_ | overdue) & need_;
}

// A sender that still thought these cells urgent would spend its uplink on this node.
void Demand::secure(CellRun run) {
  const bool was_urgent = need_.overlaps(run) && failed_.overlaps(run);
  secured_.add(run);
  need_.remove(run);
  has_news_ = has_news_ || (was_urgent && !need_.first_in(failed_));
}

void Demand::lose(CellRun run) {
  secured_.remove(run);
  need_ = need_ | ((CellSet(run) & wanted_) - coming_);
  basis_.reset();
  has_news_ = true;
}

void Demand::reset() {
  wanted_ = secured_ = fetching_ = upcoming_ = coming_ = need_ = overdue_ = failed_ = hedged_ = {};
  basis_.reset();
  has_news_ = true;
}

Cell Demand::oldest_wait() const {
  const auto& windows = readers_.picker().windows();
  return windows.empty() ? 0 : cells_of(blob_.layout(), ChunkIndex{windows.front().first}).first;
}

void Demand::check_invariants() const { WAGGLE_ASSERT(need_ == wanted_ - secured_ - coming_); }

}  // namespace waggle::transfer
