// ExtentFetcher: turns granted extents into origin requests.
#include "transfer/origin/extent_fetcher.hpp"

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace waggle::transfer {
namespace {

ChunkRun chunks_of_extent(const BlobLayout& layout, ExtentIndex extent) {
  const std::uint32_t first = to_value(layout.extent_first_chunk(extent));
  return {first, first + layout.extent_chunk_count(extent)};
}

/// A node that only had to finish what tails have left would seem fast, and replace the fetcher.
bool suits_comparison(const BlobState& blob, ExtentIndex extent, std::uint32_t first_min) {
  const ChunkRun run = chunks_of_extent(blob.layout(), extent);
  const std::size_t missing_until = blob.have().find(true, run.first).value_or(run.end);
  return run.first >= first_min && missing_until >= run.end - (run.end - run.first) / 4;
}

}  // namespace

ExtentFetcher::ExtentFetcher(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             const ReaderSet& readers, FetchTable& fetches,
                             const UpstreamStatus& upstream, HeldClaims& held,
                             const ChunkSources& sources, OriginRequests& requests,
                             const LinkKeeper& link)
    : node_(node),
      blob_(blob),
      work_(work),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      sources_(sources),
      requests_(requests),
      link_(link) {}

void ExtentFetcher::granted(TimePoint now, ExtentIndex extent) {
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

void ExtentFetcher::feed(TimePoint now, ChunkRun chunks) {
  feed_ = chunks;
  if (!readers_.are_partial()) held_.assume(now, ExtentIndex{0});
  work_.claims_changed();
}

void ExtentFetcher::start_feed(TimePoint now) {
  if (!feed_ || !blob_.is_file_open()) return;
  requests_.start(now, FetchKind::bypass, ExtentIndex{0}, *feed_, std::nullopt, 0,
                  {.is_fed = true});
  feed_.reset();
}

// A client that sends ranges in parallel has sent the adjacent ones by the time of the first
// answer.
void ExtentFetcher::take_wanted_extents(TimePoint now) {
  if (!readers_.are_slicing() || !work_.has_parts() || !requests_.uses_leases() ||
      fetches_.awaits_head() || sources_.do_holders_serve(now) || requests_.window().has_quota(now))
    return;
  for (auto chunk = readers_.next_wanted(0); chunk;) {
    const ExtentIndex extent = blob_.layout().extent_of(ChunkIndex{*chunk});
    held_.take_leased(extent);
    chunk = readers_.next_wanted(chunks_of_extent(blob_.layout(), extent).end);
  }
}

// Readers of slices cannot see such a request, and would fetch the same chunks.
void ExtentFetcher::end_unleased(TimePoint now) {
  if (!sources_.partial_wanters().has_slice_readers() || !requests_.uses_leases() ||
      blob_.is_provisional() || requests_.window().has_refused(now))
    return;
  for (const auto& [id, fetch] : fetches_.all()) {
    if (!fetch.is_leased && fetch.is_open()) fetches_.cancel_at_chunk(id);
  }
}

void ExtentFetcher::advance(TimePoint now) {
  requests_.renew_leases(now);
  take_wanted_extents(now);
  end_unleased(now);
  continue_whole(now);
  const bool may_fetch =
      !held_.to_fetch().empty() && !blob_.is_proven() && upstream_.is_usable(now);
  if (may_fetch) requests_.choose_streaming(now);
  if (may_fetch && blob_.size()) shed_requests(now);
  if (!continue_responses(now)) return;
  // Without leases a part appears only through an event that wakes the fetcher.
  const bool may_have_part = may_fetch && (work_.has_parts() || requests_.uses_leases());
  std::size_t free = may_have_part ? room(now) : 0;
  while (free > 0 && start_next(now, free)) free = room(now);
  if (may_have_part && work_.has_parts() && !readers_.are_all_prefetch())
    requests_.window().reader_waits(now);
  if (free == 0) requests_.permits().resize(now, 0);
  requests_.set_starving(may_have_part && !readers_.are_all_ahead() && free == 0 &&
                         requests_.open_count() == 0);
}

bool ExtentFetcher::is_waiting() const {
  if (held_.to_fetch().empty()) return false;
  const auto is_idle = [](const auto& response) { return response.idle_since.has_value(); };
  return work_.has_parts() || requests_.uses_leases() ||
         std::ranges::any_of(requests_.responses().open(), is_idle);
}

// A response shows whether the origin serves ranges, and lets later requests use its login.
std::size_t ExtentFetcher::room(TimePoint now) const {
  const OriginWindow& window = requests_.window();
  const std::uint64_t buffer_bytes = blob_.layout().chunk_bytes();
  const std::size_t open = requests_.open_count();
  if (open == 0 && readers_.are_all_ahead() && blob_.is_provisional())
    return std::min<std::size_t>(1, requests_.room(now));
  if (open == 0) return window.admits_blob(now, buffer_bytes) ? 1 : 0;
  if (!upstream_.serves_ranges() || requests_.is_streaming()) return 0;
  if (window.does_reader_wait(now) && readers_.are_all_prefetch()) return 0;
  const std::size_t most = std::min(tuning().requests_max, requests_max_);
  return std::min(requests_.room(now), most - std::min(open, most));
}

bool ExtentFetcher::continue_responses(TimePoint now) {
  LongResponses& responses = requests_.responses();
  if (responses.lead() != nullptr && prefers_parts_in_order(now)) {
    responses.drop(responses.lead()->fetch);
    // With all extents at hand, every probe would add requests, which floods slow links.
    if (sources_.wanter_count() > 0) held_.release_idle(now);
    work_.claims_changed();
  }
  for (const auto& response : responses.open()) {
    if (!response.idle_since) continue;
    const auto part = next_part_of(now, response);
    if (now - *response.idle_since >= node_.tuning().lead.idle_max) {
      responses.drop(response.fetch);
    } else if (!part) {
      // The lead is still needed if the origin refuses the tail.
      if (!fetches_.awaits_head()) responses.drop(response.fetch);
    } else if (is_wanted() && held_.to_fetch().contains(part->extent) && !start(now, *part, 1)) {
      return false;
    }
  }
  return true;
}

// Lazy readers come and go. Other readers have left for good.
bool ExtentFetcher::is_wanted() const {
  if (readers_.are_sparse()) return readers_.are_slicing() && !requests_.is_streaming();
  return !readers_.empty() || requests_.had_lazy_reader();
}

bool ExtentFetcher::start_next(TimePoint now, std::size_t room) {
  auto part = is_wanted() ? next_part(now) : std::nullopt;
  // A lead that reads, or whose claim is on the way, brings everything after it.
  const auto* lead = requests_.responses().lead();
  if (part && lead != nullptr && part->chunks.first >= lead->next &&
      (!lead->idle_since || now - *lead->idle_since < tuning().peers_silent_after))
    part = next_tail(now);
  if (!part) {
    work_.no_parts_left();
    requests_.permits().resize(now, 0);
    if (readers_.empty() || readers_.are_sparse()) held_.release_idle(now);
    return false;
  }
  if (part->plan.end > 0 || requests_.permits().granted()) return start(now, *part, 1);
  const std::uint64_t parts = (backlog_chunks() + part_chunks() - 1) / part_chunks();
  return start(now, *part, std::clamp<std::size_t>(parts, 1, room));
}

bool ExtentFetcher::start(TimePoint now, const Part& part, std::size_t permits) {
  const bool is_claimed = held_.owned().contains(part.extent);
  if (!sources_.partial_wanters().empty() && requests_.awaits_peers(now)) return false;
  std::optional<PermitId> permit;
  if (is_claimed || readers_.are_sparse()) {
    if (!requests_.permits().granted()) requests_.permits().resize(now, permits);
    permit = requests_.permits().granted();
    if (!permit) return false;
  }
  const std::uint64_t lead_max = lead_bytes();
  const FetchKind kind = is_claimed ? FetchKind::claimed : FetchKind::unclaimed;
  if (!blob_.size()) {
    requests_.start_unsized(now, kind, permit,
                            readers_.are_partial() ? readers_.lowest_offset() : 0, lead_max);
  } else {
    const auto run = requests_.uses_leases() ? requests_.lease(now, part.chunks) : part.chunks;
    // A denial is known at once if this node is the registrar.
    if (!run) return requests_.is_lease_denied(part.chunks.first);
    const bool leads = run->first == 0 && *blob_.size() <= lead_max;
    requests_.start(now, kind, part.extent, *run, permit, 0,
                    leads ? ResponsePlan{blob_.layout().chunk_count(), true} : part.plan);
  }
  work_.claims_changed();
  return true;
}

std::uint64_t ExtentFetcher::lead_bytes() const {
  const SwarmTuning::Lead& lead = node_.tuning().lead;
  const bool is_cold = !blob_.is_provisional() && blob_.have().count() == 0 &&
                       !fetches_.is_fetching() && !requests_.uses_leases() &&
                       !sources_.are_holders_slow();
  return is_cold && node_.config().in_flight_per_host >= lead.permits_min ? lead.blob_bytes_max : 0;
}

bool ExtentFetcher::may_cut_lead() const {
  if (!blob_.is_file_open() || requests_.is_streaming()) return false;
  const SwarmTuning::Lead& lead = node_.tuning().lead;
  if (*blob_.size() <= lead.long_blob_bytes && blob_.have_bytes() < lead.warm_up_bytes &&
      requests_.window().pace().time_for(blob_.have_bytes()) < lead.warm_up_time)
    return false;
  const std::uint64_t backlog = requests_.responses().lead_backlog();
  return backlog <= std::min(*blob_.size() / lead.backlog_one_in, blob_.have_bytes() / 2) &&
         requests_.window().pace().time_for(*blob_.size()) >= lead.split_time_min;
}

bool ExtentFetcher::prefers_parts_in_order(TimePoint now) const {
  if (!blob_.size() || requests_.is_streaming()) return false;
  const SwarmTuning::Lead& lead = node_.tuning().lead;
  if (requests_.uses_leases() || *blob_.size() > lead.blob_bytes_max) return true;
  const OriginWindow& window = requests_.window();
  const bool is_long =
      *blob_.size() > lead.long_blob_bytes &&
      window.pace().time_for(*blob_.size() - blob_.have_bytes()) >= lead.long_blob_time;
  return is_long && window.tail_bytes(now) && may_cut_lead();
}

bool ExtentFetcher::invites_comparison(TimePoint now) const {
  const OriginWindow& window = requests_.window();
  // On a full link the path to the origin is not the limit, and a slow node yields by itself.
  if (link_.is_link_full(now)) return false;
  // For a shorter blob, a change of fetcher would bring too large a share of it twice.
  return blob_.layout().extent_count() > 2 && window.limit().is_link_bound() &&
         !window.has_refused(now) && may_cut_lead();
}

std::optional<ExtentFetcher::Part> ExtentFetcher::next_part_of(
    TimePoint now, const LongResponses::Response& response) const {
  if (!blob_.is_file_open() || blob_.is_recovering() || blob_.is_proven()) return std::nullopt;
  const OriginWindow& window = requests_.window();
  const bool saves_requests = requests_.is_streaming() || window.has_refused(now);
  const std::uint32_t gap = saves_requests ? chunks_in(StartFetch::stream_gap_max) : 0;
  const bool may_split = response.is_lead && !requests_.is_streaming();
  const std::uint32_t length =
      requests_.uses_leases()
          ? part_chunks()
          : chunks_in(may_split ? window.lead_part_bytes() : limits::extent_bytes);
  for (std::uint32_t first = response.next; first < response.end && first <= response.next + gap;
       ++first) {
    Part part = part_of(now, {first, response.end}, length, !response.is_lead);
    part.plan = {response.end, response.is_lead, response.fetch};
    if (part.chunks.end > first) return part;
  }
  return std::nullopt;
}

// Tails are requested one by one, so that a refusal leaves no hole behind a tail that is served.
std::optional<ExtentFetcher::Part> ExtentFetcher::next_tail(TimePoint now) const {
  const auto bytes = requests_.window().tail_bytes(now);
  if (!bytes || !blob_.is_file_open() || requests_.is_streaming() || fetches_.awaits_head())
    return std::nullopt;
  // Beside other fetchers on a shared link, a tail only delays the bytes that readers wait for.
  if (held_.next_missing()) return std::nullopt;
  const LongResponses::Response& lead = *requests_.responses().lead();
  std::uint32_t end = lead.next;
  for (; end < lead.end && is_needed(now, end); ++end) {
    if (!held_.to_fetch().contains(blob_.layout().extent_of(ChunkIndex{end}))) return std::nullopt;
  }
  // After the first tail the lead is cut in any case.
  if (end == lead.end && !may_cut_lead()) return std::nullopt;
  const SwarmFetch* reading = fetches_.find(lead.fetch);
  const std::uint32_t rest = end - (reading != nullptr ? reading->next : lead.next);
  // The lead could reach the tail before that is answered, and would wait with a filling socket.
  const Duration time = requests_.window().pace().time_for(rest * blob_.layout().chunk_bytes());
  if (time < node_.tuning().lead.split_time_min) return std::nullopt;
  const std::uint32_t length = chunks_in(*bytes);
  const std::uint32_t shares = (rest + length / 2) / length;
  if (shares < 2 || 2 * (end - lead.next) < length) return std::nullopt;
  const std::uint32_t first = std::max(lead.next, end - rest / shares);
  Part part = part_of(now, {first, end}, end - first);
  part.plan.end = end;
  return part;
}

ExtentFetcher::Part ExtentFetcher::part_of(TimePoint now, ChunkRun run, std::uint32_t length,
                                           bool for_tail) const {
  const ExtentIndex extent = blob_.layout().extent_of(ChunkIndex{run.first});
  const std::uint32_t end = std::min(run.end, chunks_of_extent(blob_.layout(), extent).end);
  // A rest of less than half a part is not worth a request of its own.
  const bool takes_rest = end - run.first <= length + length / 2 && !requests_.uses_leases();
  const std::uint32_t limit = takes_rest ? end : std::min(end, run.first + length);
  for (run.end = run.first; run.end < limit && is_needed(now, run.end, for_tail);) ++run.end;
  return {extent, run};
}

std::uint32_t ExtentFetcher::chunks_in(std::uint64_t bytes) const {
  const std::uint64_t chunk_bytes = blob_.layout().chunk_bytes();
  return static_cast<std::uint32_t>((bytes + chunk_bytes - 1) / chunk_bytes);
}

bool ExtentFetcher::is_needed(TimePoint now, std::uint32_t chunk, bool for_tail) const {
  // A chunk that the lead has passed may still be on its way to the store.
  const auto has_passed = [chunk](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return fetch.is_lead && !fetch.canceled && chunk >= fetch.first && chunk < fetch.next;
  };
  return !blob_.have().test(chunk) && readers_.wants(ChunkIndex{chunk}) &&
         !fetches_.covers(chunk) && std::ranges::none_of(fetches_.all(), has_passed) &&
         (!readers_.are_sparse() || sources_.needs_origin(now, ChunkIndex{chunk})) &&
         (for_tail || !requests_.responses().is_in_tail(chunk)) &&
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
  for (const ExtentIndex extent : held_.to_fetch()) {
    ChunkRun run = chunks_of_extent(layout, extent);
    while (run.first < run.end && !is_needed(now, run.first)) ++run.first;
    if (run.first < run.end) return part_of(now, run, part_chunks());
  }
  return std::nullopt;
}

std::uint32_t ExtentFetcher::part_chunks() const {
  const BlobLayout& layout = blob_.layout();
  const bool has_container =
      requests_.had_lazy_reader() && readers_.read_ahead() == ReadAhead::eager;
  if (requests_.uses_leases() && !has_container)
    return std::min(requests_.shared_chunks(),
                    blob_.is_provisional()
                        ? layout.chunk_count()
                        : chunks_in(requests_.window().part_bytes(readers_.missing_bytes())));
  // Stores charge for each request, and the segments of a read are fetched in parallel.
  if (blob_.is_provisional()) return layout.chunk_count();
  if (requests_.uses_leases())
    return requests_max_ == 1 ? 1 : requests_.pace().slice_chunks(layout.chunk_bytes());
  const std::uint64_t missing =
      (layout.chunk_count() - blob_.have().count()) * layout.chunk_bytes();
  return chunks_in(requests_.is_streaming() ? limits::extent_bytes
                                            : requests_.window().part_bytes(missing));
}

std::uint64_t ExtentFetcher::backlog_chunks() const {
  if (!blob_.size()) return 0;
  std::uint64_t missing = 0, requested = 0;
  for (const ExtentIndex extent : held_.to_fetch()) {
    const ChunkRun run = chunks_of_extent(blob_.layout(), extent);
    for (std::uint32_t i = run.first; i < run.end; ++i)
      missing += blob_.have().test(i) || sources_.is_expected_by_peers(ChunkIndex{i}) ? 0 : 1;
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
  // Another fetcher would need a request of its own, and tails need the last extents.
  const SwarmTuning::Lead& lead = node_.tuning().lead;
  const Duration time = requests_.window().pace().time_for(layout.size() - blob_.have_bytes());
  const bool keeps_lead = layout.size() <= lead.long_blob_bytes || requests_.is_streaming() ||
                          (blob_.have().count() > 0 && time < lead.long_blob_time);
  if (requests_.responses().lead() != nullptr && keeps_lead && !readers_.has_lazy()) {
    if (!invites_comparison(now)) return tuning().appetite_max;
    // The backlog may lie in a later extent, which is of no use to the lead.
    const ChunkIndex next{requests_.responses().lead()->next};
    if (blob_.contains(next) && !blob_.has(next) &&
        !held_.to_fetch().contains(layout.extent_of(next)))
      return 1;
    return backlog_chunks() < chunks_in(requests_.window().lead_part_bytes()) ? 1 : 0;
  }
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
  const bool is_spare = blob_.is_provisional() && readers_.are_all_ahead();
  while (window.limit().has_collapsed() && window.has_excess() &&
         requests_.open_count() > (is_spare ? 0 : 1)) {
    std::optional<FetchId> cheapest;
    std::uint64_t least = blob_.size().value_or(0) / tuning().shed_one_in - shed_bytes_;
    for (const auto& [id, fetch] : fetches_.all()) {
      if (!fetch.is_open() || fetch.kind != FetchKind::claimed || fetch.is_lead) continue;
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
  distrusts_peers_ = !held_.to_fetch().empty() && !readers_.are_sparse() &&
                     (distrusts_peers_ || !fetches_.is_fetching()) &&
                     now - last_from_peer >= tuning().peers_silent_after;
  const auto* lead = requests_.responses().lead();
  std::optional<std::uint32_t> spare_from;  // chunks that the lead does not need soon
  if (lead != nullptr && requests_.open_count() == 1 && invites_comparison(now))
    spare_from = lead->next + 2 * chunks_in(requests_.window().lead_part_bytes());
  for (const ExtentIndex extent : std::set(held_.owned())) {
    const bool is_spare = spare_from && extent != *held_.owned().begin() &&
                          suits_comparison(blob_, extent, *spare_from);
    if ((upstream_.is_denied() || is_spare) && !fetches_.is_fetching(extent))
      held_.release(now, extent);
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
