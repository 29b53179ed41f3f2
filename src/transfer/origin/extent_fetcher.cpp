// ExtentFetcher: turns granted extents into origin requests.
#include "transfer/origin/extent_fetcher.hpp"

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace waggle::transfer {

ExtentFetcher::ExtentFetcher(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             const ReaderSet& readers, FetchTable& fetches,
                             const UpstreamStatus& upstream, HeldClaims& held,
                             const ChunkSources& sources, OriginRequests& requests,
                             const OutputQueue& out, Prng& prng)
    : node_(node),
      blob_(blob),
      work_(work),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      sources_(sources),
      requests_(requests),
      out_(out),
      prng_(prng),
      tuning_(node.tuning().extents) {}

void ExtentFetcher::granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt) {
  held_.note_attempt(extent, attempt);
  if (blob_.is_ended() || blob_.is_proven() || readers_.empty() || upstream_.is_denied())
    return held_.decline(now, extent);
  if (blob_.is_recovering())
    return extent == whole_blob_claim ? held_.own_whole() : held_.decline(now, extent);
  if (!blob_.size()) {
    held_.own(extent);
    if (extent != ExtentIndex{0}) {
      held_.enqueue(extent);  // the registrar knows the size, and its news is on the way
    } else if (!held_.is_fetching(extent)) {
      requests_.start_unsized(now, FetchKind::claimed);
    }
  } else if (to_value(extent) >= blob_.layout().extent_count()) {
    held_.decline(now, extent);
  } else if (blob_.extents_done().test(to_value(extent))) {
    held_.report_done(now, extent);
  } else {
    held_.own(extent);
    held_.enqueue(extent);
    start_waiting(now);
  }
}

void ExtentFetcher::revoked(TimePoint now, ExtentIndex extent) {
  held_.forget(extent);
  const bool was_whole = blob_.is_recovering() && extent == whole_blob_claim;
  for (auto& [id, fetch] : fetches_.all()) {
    const bool is_lost = was_whole ? fetch.kind == FetchKind::whole
                                   : fetch.extent == extent && fetch.kind == FetchKind::claimed;
    if (!is_lost || fetch.is_leased) continue;  // no other node fetches leased chunks
    fetch.cancel_at_chunk = true;
    if (!was_whole && !fetch.has_bytes) requests_.cancel(id);
  }
  if (!held_.is_fetching(extent)) held_.report_fetch_over(now, extent);
  work_.claims_changed();
}

void ExtentFetcher::start_unclaimed(TimePoint now) {
  if (blob_.is_recovering()) return held_.own_whole();
  if (!blob_.size()) return requests_.start_unsized(now, FetchKind::unclaimed);
  std::vector<ExtentIndex> missing;
  for (auto extent = held_.next_missing(); extent && missing.size() < tuning_.unclaimed_choices;
       extent = held_.next_missing(to_value(*extent) + 1)) {
    missing.push_back(*extent);
  }
  if (!missing.empty()) start(now, missing[prng_.below(missing.size())], FetchKind::unclaimed);
}

void ExtentFetcher::start_waiting(TimePoint now) {
  while (blob_.is_file_open() && held_.waiting().size() > connections_soon_free(now))
    start(now, held_.dequeue(), FetchKind::claimed);
}

void ExtentFetcher::resume_stalled(TimePoint now) {
  if (!blob_.is_file_open()) return;
  // No connection will become free for the oldest waiting extents.
  for (const std::size_t soon_free = connections_soon_free(now);
       held_.waiting().size() > soon_free;)
    held_.dequeue();
  for (const ExtentIndex extent : std::set(held_.owned())) {
    if (held_.is_fetching(extent) || std::ranges::count(held_.waiting(), extent) > 0) continue;
    if (upstream_.is_denied()) {
      held_.release(now, extent);
      continue;
    }
    const std::uint32_t first = to_value(blob_.layout().extent_first_chunk(extent));
    const std::uint64_t here = blob_.have().run_length(first) * blob_.layout().chunk_bytes();
    held_.report_progress(now, extent, here, here);
    if (now >= upstream_.paused_until()) start(now, extent, FetchKind::claimed);
  }
}

void ExtentFetcher::continue_whole(TimePoint now) {
  if (!held_.owns_whole() || blob_.is_proven() || !upstream_.is_usable(now)) return;
  if (!blob_.size() && fetches_.empty()) requests_.start_unsized(now, FetchKind::whole);
  if (!blob_.is_file_open()) return;
  while (fetches_.all().size() < node_.config().extents_in_flight_max) {
    const auto extent = held_.next_missing();
    if (!extent) return;
    const std::size_t before = fetches_.all().size();
    start(now, *extent, FetchKind::whole);
    if (fetches_.all().size() == before) return;
  }
}

void ExtentFetcher::skip_resumed_chunks(TimePoint now) {
  if (upstream_.lacks_ranges()) return;
  restart_if(now, [&](const SwarmFetch& fetch) {
    return fetch.next < fetch.end && blob_.have().test(fetch.next);
  });
}

void ExtentFetcher::refetch_skipped(TimePoint now) {
  restart_if(now, [&](const SwarmFetch& fetch) {
    if (fetch.kind != FetchKind::claimed || fetch.end == 0) return false;
    for (std::uint32_t i = to_value(blob_.layout().extent_first_chunk(fetch.extent));
         i < fetch.first; ++i) {
      if (!blob_.have().test(i) && !fetches_.covers(i) && !sources_.will_come(now, ChunkIndex{i}))
        return true;
    }
    return false;
  });
}

void ExtentFetcher::start(TimePoint now, ExtentIndex extent, FetchKind kind) {
  if (blob_.extents_done().test(to_value(extent))) return;
  if (kind == FetchKind::claimed) held_.own(extent);
  if (held_.is_fetching(extent)) return;
  const BlobLayout& layout = blob_.layout();
  if (upstream_.lacks_ranges()) return requests_.start(now, kind, extent, 0, layout.chunk_count());
  if (requests_.uses_leases()) {
    held_.sliced().try_emplace(extent, SlicedExtent{kind});
    return;
  }
  const std::uint32_t begin = to_value(layout.extent_first_chunk(extent));
  const std::uint32_t end = begin + layout.extent_chunk_count(extent);
  for (std::uint32_t i = begin; i < end; ++i) {
    if (blob_.have().test(i) || fetches_.covers(i)) continue;
    if (kind != FetchKind::whole && sources_.will_come(now, ChunkIndex{i})) continue;
    // The request stops at a chunk that is here, such as a bypass's. The rest is another request.
    std::uint32_t stop = i + 1;
    while (stop < end && !blob_.have().test(stop)) ++stop;
    return requests_.start(now, kind, extent, i, stop);
  }
}

void ExtentFetcher::restart_if(TimePoint now,
                               const std::function<bool(const SwarmFetch&)>& matches) {
  std::vector<std::pair<FetchId, SwarmFetch>> chosen;
  for (const auto& [id, fetch] : fetches_.all()) {
    if (!fetch.canceled && matches(fetch)) chosen.emplace_back(id, fetch);
  }
  for (const auto& [id, fetch] : chosen) {
    requests_.cancel(id);
    if (fetch.kind == FetchKind::claimed) start(now, fetch.extent, fetch.kind);
  }
}

// A connection that has reached its rate is worth more than a new one, which starts slowly on a
// full link. That does not hold if the origin is slow to answer, or if the last bytes do not come.
std::size_t ExtentFetcher::connections_soon_free(TimePoint now) const {
  const bool is_held_back =
      fetches_.is_window_full(now) || out_.sessions().relay_backlog(now) >= tuning_.tail_lost_after;
  return count_values(fetches_.all(), [&](const SwarmFetch& fetch) {
    if (fetch.canceled || fetch.is_read || fetch.kind != FetchKind::claimed || fetch.end == 0)
      return false;
    if (fetch.is_leased) return false;  // the extent's next slice takes its connection
    const bool is_silent = now - fetch.last_progress >= tuning_.tail_lost_after && !is_held_back;
    if (is_silent && fetch.next + 1 == fetch.end) return false;
    const auto done = static_cast<int>(fetch.next - fetch.first);
    const auto all = static_cast<int>(fetch.end - fetch.first);
    // The whole fetch will take all / done times as long as it has so far.
    return 2 * done >= all && fetch.answered_in &&
           tuning_.quick_answer_ratio * *fetch.answered_in * done <= (now - fetch.began) * all;
  });
}

}  // namespace waggle::transfer
