// A swarm's granted extents: when their requests to upstream begin, and for which chunks.
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr int quick_answer = 16;  // a fetch takes so many times as long as its answer's head
/// When an answer's last segments are lost nothing follows that would tell TCP so: it waits for
/// half a second and more (RFC 8985, 7.2).
constexpr Duration tail_lost_after = std::chrono::milliseconds(100);
/// A new swarm waits at most so long for its peers to say which chunks they have.
constexpr Duration peer_states_awaited = std::chrono::milliseconds(100);
/// A chunk whose last relayed frame is younger than this is still being fetched by another node.
constexpr Duration relay_gap_max = std::chrono::milliseconds(250);
constexpr std::size_t slices_at_once = 2;  // of one extent: the one that ends, and the next

bool is_being_relayed(TimePoint now, const std::map<ChunkIndex, RelayedChunk>& arriving,
                      std::uint32_t chunk) {
  const auto found = arriving.find(ChunkIndex{chunk});
  return found != arriving.end() && now - found->second.touched < relay_gap_max;
}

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
    if (fetch.is_leased) return false;  // the extent's next slice takes its connection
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
  slices_.extents.erase(extent);
  const bool was_whole = careful_ && extent == whole_claim;
  if (was_whole) whole_mine_ = false;
  for (auto& [id, fetch] : fetches_) {
    const bool is_lost = was_whole ? fetch.kind == FetchKind::whole
                                   : fetch.extent == extent && fetch.kind == FetchKind::claimed;
    if (!is_lost || fetch.is_leased) continue;  // nobody else fetches leased chunks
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
  if (uses_leases()) {
    slices_.extents.try_emplace(extent, SlicedExtent{kind});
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

bool Swarm::uses_leases() const {
  return slices_.had_lazy_reader && !careful_ && !upstream_.no_range;
}

std::optional<ChunkRun> Swarm::lease(TimePoint now, ChunkRun run) {
  const auto is_opening = [](const auto& entry) {
    return entry.second.link != SwarmPeer::Link::ready;
  };
  if (now - began_ < peer_states_awaited && std::ranges::any_of(peers_, is_opening))
    return std::nullopt;
  if (is_being_relayed(now, arriving_, run.first)) return std::nullopt;
  return context_.leases.acquire(now, {tag_, key_.digest}, run);
}

// The request that learned the size becomes the first slice of the first extent.
void Swarm::begin_slices(TimePoint now, FetchId id) {
  Fetch& fetch = fetches_.at(id);
  if (fetch.kind == FetchKind::unclaimed || owned_.contains(fetch.extent)) {
    const FetchKind kind = fetch.kind == FetchKind::unclaimed ? fetch.kind : FetchKind::claimed;
    slices_.extents.try_emplace(fetch.extent, SlicedExtent{kind});
  }
  if (layout_.chunk_size(ChunkIndex{0}) > SlicePace::first_bytes) return cancel_fetch(id);
  const std::uint64_t bytes = std::clamp<std::uint64_t>(*size_, 1, SlicePace::first_bytes);
  fetch.end = to_value(layout_.chunk_at(bytes - 1)) + 1;
  fetch.renewed = now;
  context_.leases.renew(now, {tag_, key_.digest}, {0, fetch.end});
  for (std::uint32_t i = 0; i < fetch.end; ++i) refresh_open(ChunkIndex{i});
}

void Swarm::fetch_slices(TimePoint now) {
  if (!slices_.had_lazy_reader) return;
  for (auto& [id, fetch] : fetches_) {
    if (!fetch.is_leased || fetch.canceled || now - fetch.renewed < Leases::renew_period) continue;
    fetch.renewed = now;
    context_.leases.renew(now, {tag_, key_.digest}, {fetch.next, fetch.end});
  }
  for (auto it = slices_.extents.begin(); it != slices_.extents.end();) {
    auto& [extent, sliced] = *it++;
    if (uses_leases() && upstream_usable(now) && fetch_slice(now, extent, sliced)) continue;
    // With readers the claim is kept: what was left to other nodes may not come after all.
    const ExtentIndex ended = extent;
    slices_.extents.erase(ended);
    if (readers_.empty() && !is_fetching(ended)) release_extent(now, ended);
    context_.claims_dirty = true;
  }
}

// Starts the extent's next slice if it is due. Returns false when nothing is running or left.
bool Swarm::fetch_slice(TimePoint now, ExtentIndex extent, SlicedExtent& sliced) {
  std::size_t running = 0, unread = 0;
  for (const auto& [id, fetch] : fetches_) {
    if (fetch.canceled || fetch.kind == FetchKind::bypass || fetch.extent != extent) continue;
    ++running;
    if (fetch.is_read) continue;
    if (!fetch.answered_in || fetch.end == 0 || ++unread == slices_at_once) return true;
    if (!slices_.pace.is_ending(bytes_of(fetch.first, fetch.end) - fetch.received)) return true;
  }
  const auto is_needed = [&](std::uint32_t chunk) {
    return !have_.test(chunk) && !fetch_covers(chunk) && !will_come(now, ChunkIndex{chunk}) &&
           !is_being_relayed(now, arriving_, chunk) && !context_.leases.is_denied(tag_, chunk);
  };
  const std::uint32_t begin = to_value(layout_.extent_first_chunk(extent));
  const std::uint32_t end = begin + layout_.extent_chunk_count(extent);
  std::uint32_t first = begin;
  while (first < end && !is_needed(first)) ++first;
  if (2 * first >= begin + end && !std::exchange(sliced.is_half_requested, true))
    context_.claims_dirty = true;
  if (first == end) return running > 0;
  const std::uint32_t limit =
      std::min(end, first + slices_.pace.slice_chunks(layout_.chunk_bytes()));
  ChunkRun run{first, first + 1};
  while (run.end < limit && is_needed(run.end)) ++run.end;
  if (const auto granted = lease(now, run)) {
    start_fetch(now, sliced.kind, extent, granted->first, granted->end);
  } else if (context_.leases.is_denied(tag_, first)) {
    return fetch_slice(now, extent, sliced);  // this node is the registrar, and answered at once
  }
  return true;
}

}  // namespace waggle::transfer
