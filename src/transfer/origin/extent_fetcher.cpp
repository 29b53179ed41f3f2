// ExtentFetcher: turns granted extents into origin requests.
#include "transfer/origin/extent_fetcher.hpp"

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <set>

namespace waggle::transfer {
namespace {

ChunkRun chunks_of_extent(const BlobLayout& layout, ExtentIndex extent) {
  const std::uint32_t first = to_value(layout.extent_first_chunk(extent));
  return {first, first + layout.extent_chunk_count(extent)};
}

}  // namespace

ExtentFetcher::ExtentFetcher(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             const ReaderSet& readers, FetchTable& fetches,
                             const UpstreamStatus& upstream, HeldClaims& held,
                             const MulticastChannel& multicast, const ChunkSources& sources,
                             OriginRequests& requests)
    : node_(node),
      blob_(blob),
      work_(work),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      multicast_(multicast),
      sources_(sources),
      requests_(requests) {}

void ExtentFetcher::granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt) {
  held_.note_grant(extent, attempt);
  work_.claims_changed();
  if (blob_.is_ended() || blob_.is_proven() || readers_.empty() || upstream_.is_denied())
    return held_.decline(now, extent);
  if (blob_.is_recovering())
    return extent == whole_blob_claim ? held_.own_whole() : held_.decline(now, extent);
  if (blob_.size() && to_value(extent) >= blob_.layout().extent_count()) {
    held_.decline(now, extent);
  } else if (blob_.size() && blob_.extents_done().test(to_value(extent))) {
    held_.report_done(now, extent);
  } else {
    held_.own(extent);
  }
}

void ExtentFetcher::revoked(TimePoint now, ExtentIndex extent) {
  held_.forget(extent);
  const bool was_whole = blob_.is_recovering() && extent == whole_blob_claim;
  for (const auto& [id, fetch] : fetches_.all()) {
    const bool is_lost = was_whole ? fetch.kind == FetchKind::whole
                                   : fetch.extent == extent && fetch.kind == FetchKind::claimed;
    if (!is_lost || fetch.is_leased) continue;  // no other node fetches leased chunks
    fetches_.cancel_at_chunk(id);
    if (!was_whole && !fetch.has_bytes) requests_.cancel(now, id);
  }
  work_.claims_changed();
}

void ExtentFetcher::advance(TimePoint now) {
  if (requests_.had_lazy_reader()) requests_.renew_leases(now);
  continue_whole(now);
  const bool may_fetch =
      !held_.to_fetch().empty() && !blob_.is_proven() && upstream_.is_usable(now);
  if (may_fetch) requests_.choose_streaming(now);
  if (may_fetch && blob_.size()) shed_requests(now);
  // Without leases a part appears only through an event that wakes the fetcher.
  const bool may_have_part = may_fetch && (work_.has_parts() || requests_.uses_leases());
  std::size_t free = may_have_part ? room(now) : 0;
  while (free > 0 && start_next(now, free)) free = room(now);
  if (free == 0) requests_.permits().resize(now, 0);
  requests_.set_starving(may_have_part && free == 0 && requests_.open_count() == 0);
}

// A response shows whether the origin serves ranges, and lets later requests use its login.
std::size_t ExtentFetcher::room(TimePoint now) const {
  const OriginWindow& window = requests_.window();
  const std::uint64_t buffer_bytes = blob_.layout().chunk_bytes();
  const std::size_t open = requests_.open_count();
  if (open == 0) return window.admits_blob(now, buffer_bytes) ? 1 : 0;
  if (!upstream_.serves_ranges() || requests_.is_streaming()) return 0;
  return std::min(requests_.room(now),
                  tuning().requests_max - std::min(open, tuning().requests_max));
}

bool ExtentFetcher::start_next(TimePoint now, std::size_t room) {
  // Lazy readers come and go. Other readers have left for good.
  const bool is_wanted =
      (!readers_.empty() || requests_.had_lazy_reader()) && !readers_.are_sparse();
  const auto part = is_wanted ? next_part(now) : std::nullopt;
  if (!part) {
    work_.no_parts_left();
    requests_.permits().resize(now, 0);
    if (readers_.empty() || readers_.are_sparse()) held_.release_idle(now);
    return false;
  }
  const bool is_claimed = held_.owned().contains(part->extent);
  std::optional<PermitId> permit;
  if (is_claimed) {
    if (!requests_.permits().granted()) {
      const std::uint64_t parts = (backlog_chunks() + part_chunks() - 1) / part_chunks();
      requests_.permits().resize(now, std::clamp<std::size_t>(parts, 1, room));
    }
    permit = requests_.permits().granted();
    if (!permit) return false;
  }
  const FetchKind kind = is_claimed ? FetchKind::claimed : FetchKind::unclaimed;
  if (!blob_.size()) {
    requests_.start_unsized(now, kind, permit,
                            readers_.are_all_sparse() ? readers_.lowest_offset() : 0);
  } else {
    const auto run = requests_.uses_leases() ? requests_.lease(now, part->chunks) : part->chunks;
    // A denial is known at once if this node is the registrar.
    if (!run) return requests_.is_lease_denied(part->chunks.first);
    requests_.start(now, kind, part->extent, *run, permit);
  }
  work_.claims_changed();
  return true;
}

bool ExtentFetcher::is_needed(TimePoint now, std::uint32_t chunk) const {
  return !blob_.have().test(chunk) && !fetches_.covers(chunk) &&
         (distrusts_peers_ || !sources_.will_come(now, ChunkIndex{chunk})) &&
         !(requests_.uses_leases() && requests_.is_fetched_elsewhere(now, chunk));
}

std::optional<ExtentFetcher::Part> ExtentFetcher::next_part(TimePoint now) const {
  // Another extent than the first means that the registrar knows the size; its news is on the way.
  if (!blob_.size()) {
    const bool may_begin = held_.to_fetch().contains(ExtentIndex{0}) && !fetches_.is_fetching();
    return may_begin ? std::optional(Part{}) : std::nullopt;
  }
  if (!blob_.is_file_open()) return std::nullopt;
  const BlobLayout& layout = blob_.layout();
  if (upstream_.lacks_ranges()) {
    if (fetches_.is_fetching() || blob_.have().count() == layout.chunk_count()) return std::nullopt;
    return Part{*held_.to_fetch().begin(), {0, layout.chunk_count()}};
  }
  // Receivers of a multicast take a gap within an extent for a loss.
  const bool is_ordered = multicast_.has_sent(now);
  for (const ExtentIndex extent : held_.to_fetch()) {
    if (is_ordered && fetches_.is_open(extent)) continue;
    ChunkRun run = chunks_of_extent(layout, extent);
    while (run.first < run.end && !is_needed(now, run.first)) ++run.first;
    if (run.first == run.end) continue;
    // A rest of less than half a part is not worth a request of its own.
    const std::uint32_t length = part_chunks();
    const bool takes_rest = run.end - run.first <= length + length / 2 && !requests_.uses_leases();
    const std::uint32_t limit = takes_rest ? run.end : std::min(run.end, run.first + length);
    for (run.end = run.first + 1; run.end < limit && is_needed(now, run.end);) ++run.end;
    return Part{extent, run};
  }
  return std::nullopt;
}

std::uint32_t ExtentFetcher::part_chunks() const {
  const BlobLayout& layout = blob_.layout();
  if (requests_.uses_leases()) return requests_.pace().slice_chunks(layout.chunk_bytes());
  const std::uint64_t missing =
      (layout.chunk_count() - blob_.have().count()) * layout.chunk_bytes();
  const std::uint64_t bytes =
      requests_.is_streaming() ? limits::extent_bytes : requests_.window().part_bytes(missing);
  return static_cast<std::uint32_t>((bytes + layout.chunk_bytes() - 1) / layout.chunk_bytes());
}

std::uint64_t ExtentFetcher::backlog_chunks() const {
  if (!blob_.size()) return 0;
  std::uint64_t missing = 0, requested = 0;
  for (const ExtentIndex extent : held_.to_fetch()) {
    const ChunkRun run = chunks_of_extent(blob_.layout(), extent);
    for (std::uint32_t i = run.first; i < run.end; ++i) missing += blob_.have().test(i) ? 0 : 1;
  }
  for (const auto& [id, fetch] : fetches_.all()) {
    if (!fetch.canceled && fetch.next < fetch.end && held_.to_fetch().contains(fetch.extent))
      requested += fetch.end - fetch.next;
  }
  return missing - std::min(missing, requested);
}

// Claims run ahead of the requests, so that no connection waits for a vote.
std::uint32_t ExtentFetcher::extents_wanted(TimePoint now) const {
  const BlobLayout& layout = blob_.layout();
  if (held_.to_fetch().empty()) return 1;
  if (!upstream_.serves_ranges()) return 0;
  const std::uint64_t parts = room(now) + std::max<std::size_t>(1, requests_.open_count() / 2);
  // A single request needs its successor only when it ends.
  const bool is_single = requests_.window().limit().is_link_bound();
  const std::uint64_t wanted = is_single ? 1 : parts * part_chunks();
  const std::uint64_t bytes = (wanted - std::min(wanted, backlog_chunks())) * layout.chunk_bytes();
  std::uint64_t extents = (bytes + limits::extent_bytes - 1) / limits::extent_bytes;
  if (readers_.has_lazy()) {
    const std::uint64_t most = node_.config().extents_ahead_max;
    extents = std::min(extents, most - std::min<std::uint64_t>(most, held_.to_fetch().size()));
  }
  return static_cast<std::uint32_t>(extents);
}

void ExtentFetcher::shed_requests(TimePoint now) {
  const OriginWindow& window = requests_.window();
  while (window.limit().has_collapsed() && window.has_excess() && requests_.open_count() > 1) {
    std::optional<FetchId> cheapest;
    std::uint64_t least = *blob_.size() / tuning().shed_one_in - shed_bytes_;
    for (const auto& [id, fetch] : fetches_.all()) {
      if (!fetch.is_open() || fetch.kind != FetchKind::claimed) continue;
      const std::uint64_t lost =
          fetch.received % blob_.layout().chunk_bytes() + window.unread_bytes_max();
      const bool is_storing =
          fetch.received / blob_.layout().chunk_bytes() > fetch.next - fetch.first;
      if (is_storing || lost > least) continue;
      if (fetch.began == now) continue;  // or starting and shedding could alternate without end
      cheapest = id;
      least = lost;
    }
    if (!cheapest) return;
    shed_bytes_ += least;
    requests_.cancel(now, *cheapest);
  }
}

void ExtentFetcher::tick(TimePoint now, TimePoint last_from_peer) {
  requests_.report_permits(now);
  distrusts_peers_ = !held_.to_fetch().empty() && (distrusts_peers_ || !fetches_.is_fetching()) &&
                     now - last_from_peer >= tuning().peers_silent_after;
  for (const ExtentIndex extent : std::set(held_.owned())) {
    if (upstream_.is_denied() && !fetches_.is_fetching(extent)) held_.release(now, extent);
  }
  const BlobLayout& layout = blob_.layout();
  for (const ExtentIndex extent : held_.owned()) {
    std::uint64_t bytes = 0;
    const ChunkRun run = blob_.size() ? chunks_of_extent(layout, extent) : ChunkRun{0, 0};
    for (std::uint32_t i = run.first; i < run.end; ++i)
      bytes += blob_.have().test(i) ? layout.chunk_bytes() : 0;
    for (const auto& [id, fetch] : fetches_.all()) {
      if (fetch.kind != FetchKind::claimed || fetch.extent != extent) continue;
      const std::uint64_t stored = (fetch.next - fetch.first) * layout.chunk_bytes();
      bytes = upstream_.lacks_ranges() ? fetch.received
                                       : bytes + fetch.received - std::min(fetch.received, stored);
    }
    held_.report_progress(extent, bytes);
  }
}

void ExtentFetcher::continue_whole(TimePoint now) {
  if (!held_.owns_whole() || blob_.is_proven() || !upstream_.is_usable(now) || !fetches_.empty())
    return;
  if (!blob_.size()) return requests_.start_unsized(now, FetchKind::whole);
  const auto first = blob_.is_file_open() ? blob_.have().find(false) : std::nullopt;
  if (!first) return;
  const BlobLayout& layout = blob_.layout();
  ChunkRun run{static_cast<std::uint32_t>(*first), static_cast<std::uint32_t>(*first)};
  const ExtentIndex extent = layout.extent_of(ChunkIndex{run.first});
  while (run.end < chunks_of_extent(layout, extent).end && !blob_.have().test(run.end)) ++run.end;
  requests_.start(now, FetchKind::whole, extent,
                  upstream_.lacks_ranges() ? ChunkRun{0, layout.chunk_count()} : run);
}

void ExtentFetcher::skip_resumed_chunks(TimePoint now) {
  if (upstream_.lacks_ranges()) return;
  requests_.cancel_if(now, [&](const SwarmFetch& fetch) {
    return fetch.next < fetch.end && blob_.have().test(fetch.next);
  });
}

void ExtentFetcher::refetch_skipped(TimePoint now) {
  work_.claims_changed();
  const auto part = room(now) == 0 && !held_.to_fetch().empty() ? next_part(now) : std::nullopt;
  if (!part || !blob_.size()) return;
  requests_.cancel_if(now, [&](const SwarmFetch& fetch) {
    return fetch.kind == FetchKind::claimed && fetch.extent == part->extent &&
           fetch.first > part->chunks.first;
  });
}

}  // namespace waggle::transfer
