// A peer that the origin refuses says so in its next NEED, and this node then fetches again.
#include "transfer/origin/fetch_yield.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void FetchYield::advance(TimePoint now) {
  if (!blob_.may_offer()) return;
  // Another fetcher would have to start from the first byte, or might not get a request through.
  const bool may_yield =
      !upstream_.lacks_ranges() && !requests_.window().has_quota(now) && !requests_.is_streaming();
  cells_.set_origin(may_yield, requests_.window().measured_rate());
  const bool is_all_ceded = !cells_.ceded().empty() && is_rest_covered();
  if (std::exchange(blocks_claims_, is_all_ceded) != is_all_ceded) work_.claims_changed();
  if (!may_yield) return;
  for (const auto& [id, fetch] : fetches_.all()) {
    if (fetch.is_open() && fetch.end > 0 && !fetch.is_last_resort) shorten(now, id, fetch);
  }
  if (!is_all_ceded) return;
  for (const auto& response : requests_.responses().open())
    requests_.responses().drop(response.fetch);
  held_.release_all(now);
}

bool FetchYield::is_rest_covered() const {
  const BlobLayout& layout = blob_.layout();
  const Cell blob_end = cells_of(layout, 0, layout.chunk_count()).end;
  for (auto chunk = blob_.have().find(false); chunk;) {
    const Cell first = cells_of(layout, ChunkIndex{static_cast<std::uint32_t>(*chunk)}).first;
    const Cell end = cells_.covered().run_from(first).end;
    if (end >= blob_end) break;
    const std::uint32_t next = to_value(chunk_of(layout, end));
    if (next == *chunk) return false;
    chunk = blob_.have().find(false, next);
  }
  return true;
}

void FetchYield::shorten(TimePoint now, FetchId id, const SwarmFetch& fetch) {
  const BlobLayout& layout = blob_.layout();
  const auto reading =
      static_cast<std::uint32_t>(fetch.first + fetch.received / layout.chunk_bytes());
  if (reading >= fetch.end) return;
  const auto ceded = cells_.ceded().first_from(cells_of(layout, reading, fetch.end).first);
  std::uint32_t end = fetch.end;
  if (ceded && *ceded < cells_of(layout, reading, end).end)
    end = to_value(chunk_of(layout, *ceded));
  if (fetch.is_leased) {
    const std::uint32_t soon = requests_.shared_chunks();
    if (reading + 2 * soon < end && cells_.wanted().overlaps(cells_of(layout, reading + soon, end)))
      end = reading + soon;
  }
  if (end == fetch.end) return;
  work_.claims_changed();
  if (end == reading) return requests_.cancel(now, id);
  requests_.cut(now, id, end);
}

}  // namespace waggle::transfer
