// SliceFetcher: fetches the extents of a blob with lazy readers in slices.
#include "transfer/origin/slice_fetcher.hpp"

#include "base/blob_layout.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace waggle::transfer {

SliceFetcher::SliceFetcher(const BlobState& blob, PendingWork& work, const ReaderSet& readers,
                           const FetchTable& fetches, const UpstreamStatus& upstream,
                           HeldClaims& held, const ChunkSources& sources, OriginRequests& requests,
                           const SwarmTuning::Slices& tuning)
    : blob_(blob),
      work_(work),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      sources_(sources),
      requests_(requests),
      tuning_(tuning) {}

void SliceFetcher::adopt_first(TimePoint now, FetchId id) {
  const SwarmFetch& fetch = fetches_.all().at(id);
  if (fetch.kind == FetchKind::unclaimed || held_.owned().contains(fetch.extent)) {
    const FetchKind kind = fetch.kind == FetchKind::unclaimed ? fetch.kind : FetchKind::claimed;
    held_.sliced().try_emplace(fetch.extent, SlicedExtent{kind});
  }
  requests_.bound_first_slice(now, id);
}

void SliceFetcher::advance(TimePoint now) {
  if (!requests_.had_lazy_reader()) return;
  requests_.renew_leases(now);
  auto& sliced = held_.sliced();
  for (auto it = sliced.begin(); it != sliced.end();) {
    const ExtentIndex extent = it->first;
    SlicedExtent& state = (it++)->second;
    if (requests_.uses_leases() && upstream_.is_usable(now) && advance_extent(now, extent, state))
      continue;
    sliced.erase(extent);
    // With readers the claim is kept: chunks that were left to other nodes may not come after all.
    if (readers_.empty() && !held_.is_fetching(extent)) held_.release(now, extent);
    work_.claims_changed();
  }
}

bool SliceFetcher::advance_extent(TimePoint now, ExtentIndex extent, SlicedExtent& state) {
  std::size_t running = 0, unread = 0;
  for (const auto& [id, fetch] : fetches_.all()) {
    if (fetch.canceled || fetch.kind == FetchKind::bypass || fetch.extent != extent) continue;
    ++running;
    if (fetch.is_read) continue;
    if (!fetch.answered_in || fetch.end == 0 || ++unread == tuning_.at_once) return true;
    if (!requests_.pace().is_ending(requests_.bytes_of(fetch) - fetch.received)) return true;
  }
  const auto is_needed = [&](std::uint32_t chunk) {
    return !blob_.have().test(chunk) && !fetches_.covers(chunk) &&
           !sources_.will_come(now, ChunkIndex{chunk}) &&
           !requests_.is_fetched_elsewhere(now, chunk);
  };
  const BlobLayout& layout = blob_.layout();
  const std::uint32_t begin = to_value(layout.extent_first_chunk(extent));
  const std::uint32_t end = begin + layout.extent_chunk_count(extent);
  std::uint32_t first = begin;
  while (first < end && !is_needed(first)) ++first;
  if (2 * first >= begin + end && !std::exchange(state.is_half_requested, true))
    work_.claims_changed();
  if (first == end) return running > 0;
  const std::uint32_t limit =
      std::min(end, first + requests_.pace().slice_chunks(layout.chunk_bytes()));
  ChunkRun run{first, first + 1};
  while (run.end < limit && is_needed(run.end)) ++run.end;
  if (const auto granted = requests_.lease(now, run)) {
    requests_.start(now, state.kind, extent, granted->first, granted->end);
  } else if (requests_.is_lease_denied(first)) {
    return advance_extent(now, extent, state);  // this node is the registrar and answered at once
  }
  return true;
}

}  // namespace waggle::transfer
