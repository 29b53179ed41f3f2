// A swarm's granted extents: when their requests to upstream begin, and for which chunks.
#include "transfer/swarm.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr int quick_answer = 16;  // a fetch takes so many times as long as its answer's head
/// When an answer's last segments are lost nothing follows that would tell TCP so: it waits for
/// half a second and more (RFC 8985, 7.2).
constexpr Duration tail_lost_after = std::chrono::milliseconds(100);

}  // namespace

void Swarm::extent_granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt) {
  attempts_[extent] = attempt;
  if (ended_ || proven_ || readers_.empty() || upstream_.no_credential || upstream_.not_found) {
    context_.claims.release(now, claims_tag_, extent);
    return;
  }
  if (careful_) {
    if (extent == whole_claim) {
      whole_mine_ = true;
    } else {
      context_.claims.release(now, claims_tag_, extent);
    }
    return;
  }
  if (!size_) {
    owned_.insert(extent);
    if (extent != ExtentIndex{0}) {
      waiting_.push_back(extent);  // the registrar knows the size: its news are on their way
    } else if (!is_fetching(extent)) {
      start_unsized(now, FetchKind::claimed);
    }
    return;
  }
  if (to_value(extent) >= layout_.extent_count()) {
    context_.claims.release(now, claims_tag_, extent);
  } else if (extents_done_.test(to_value(extent))) {
    context_.claims.extent_done(now, claims_tag_, extent);
  } else {
    owned_.insert(extent);
    waiting_.push_back(extent);
    begin_waiting(now);
  }
}

// A connection that has found its rate is worth more than a new one, which is slow to begin on a
// full link; but not where upstream takes long to answer, or the last bytes do not come.
std::size_t Swarm::soon_free(TimePoint now) const {
  const bool is_held_back =
      is_ahead(now) || context_.sessions.relay_backlog(now) >= tail_lost_after;
  return std::count_if(fetches_.begin(), fetches_.end(), [&](const auto& entry) {
    const Fetch& fetch = entry.second;
    if (fetch.canceled || fetch.is_read || fetch.kind != FetchKind::claimed || fetch.end == 0)
      return false;
    const bool is_silent = now - fetch.last_progress >= tail_lost_after && !is_held_back;
    if (is_silent && fetch.next + 1 == fetch.end) return false;
    const auto done = static_cast<int>(fetch.next - fetch.first);
    const auto all = static_cast<int>(fetch.end - fetch.first);
    // All of it takes all / done times as long as this part did.
    return 2 * done >= all && fetch.answered_in &&
           quick_answer * *fetch.answered_in * done <= (now - fetch.began) * all;
  });
}

void Swarm::begin_waiting(TimePoint now) {
  while (opened_ && waiting_.size() > soon_free(now)) {
    const ExtentIndex extent = waiting_.front();
    waiting_.erase(waiting_.begin());
    start_extent(now, extent, FetchKind::claimed);
  }
}

void Swarm::extent_revoked(TimePoint now, ExtentIndex extent) {
  owned_.erase(extent);
  std::erase(waiting_, extent);
  const bool was_whole = careful_ && extent == whole_claim;
  if (was_whole) whole_mine_ = false;
  for (auto& [id, fetch] : fetches_) {
    const bool is_lost = was_whole ? fetch.kind == FetchKind::whole
                                   : fetch.extent == extent && fetch.kind == FetchKind::claimed;
    if (!is_lost) continue;
    fetch.cancel_at_chunk = true;
    if (!was_whole && !fetch.has_bytes) cancel_fetch(id);
  }
  if (!is_fetching(extent)) context_.claims.fetch_over(now, claims_tag_, extent);
  context_.claims_dirty = true;
}

// From the first chunk that neither this node nor a live peer has; what peers have comes from them.
void Swarm::start_extent(TimePoint now, ExtentIndex extent, FetchKind kind) {
  if (extents_done_.test(to_value(extent))) return;
  if (kind == FetchKind::claimed) owned_.insert(extent);
  if (is_fetching(extent)) return;
  if (upstream_.no_range) {
    start_fetch(now, kind, extent, 0, layout_.chunk_count());
    return;
  }
  const std::uint32_t begin = to_value(layout_.extent_first_chunk(extent));
  std::uint32_t end = begin + layout_.extent_chunk_count(extent);
  while (end > begin && have_.test(end - 1)) --end;
  for (std::uint32_t i = begin; i < end; ++i) {
    const ChunkIndex chunk{i};
    if (have_.test(i) || fetch_covers(i)) continue;
    if (kind != FetchKind::whole && will_come(now, chunk)) continue;
    // Up to what is here already, a rescued reader's chunks say; the rest is another request.
    std::uint32_t stop = i + 1;
    while (stop < end && !have_.test(stop)) ++stop;
    start_fetch(now, kind, extent, i, stop);
    return;
  }
}

}  // namespace waggle::transfer
