// OriginRequests: the life of one swarm's requests to the origin.
#include "transfer/origin/origin_requests.hpp"

#include "base/blob_layout.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

OriginRequests::OriginRequests(const BlobState& blob, const PeerSet& peers,
                               const ChunkSources& sources, FetchTable& fetches,
                               const UpstreamStatus& upstream, ChunkAssembler& assembler,
                               const ArrivingChunks& arriving, std::shared_ptr<OriginWindow> window,
                               Claims& claims, Leases& leases, OutputQueue& out,
                               const SwarmTuning::Slices& tuning)
    : blob_(blob),
      peers_(peers),
      sources_(sources),
      fetches_(fetches),
      upstream_(upstream),
      assembler_(assembler),
      arriving_(arriving),
      window_(std::move(window)),
      leases_(leases),
      out_(out),
      tuning_(tuning),
      permits_(blob, claims),
      pace_(tuning) {}

std::uint64_t OriginRequests::bytes_of(const SwarmFetch& fetch) const {
  const BlobLayout& layout = blob_.layout();
  const ChunkIndex last{fetch.end - 1};
  return layout.chunk_offset(last) + layout.chunk_size(last) -
         layout.chunk_offset(ChunkIndex{fetch.first});
}

bool OriginRequests::is_fetched_elsewhere(TimePoint now, std::uint32_t chunk) const {
  return arriving_.is_flowing(now, ChunkIndex{chunk}, tuning_.piece_gap_max) ||
         sources_.is_expected_by_peers(ChunkIndex{chunk}) || is_lease_denied(chunk);
}

void OriginRequests::choose_streaming(TimePoint now) {
  if (uses_one_request_ || (uses_leases() && !blob_.size())) return;
  has_quota_ = window_->has_quota(now);
  uses_one_request_ = blob_.size() && !uses_leases() && !blob_.is_provisional() &&
                      window_->is_one_request_quicker(*blob_.size() - blob_.have_bytes());
}

void OriginRequests::set_starving(bool is_starving) {
  if (std::exchange(is_starving_, is_starving) != is_starving)
    window_->set_starving(blob_.id(), is_starving);
}

OriginWindow::Request OriginRequests::describe(const SwarmFetch& fetch) const {
  const BlobLayout& layout = blob_.layout();
  return {layout.chunk_bytes(),
          fetch.kind != FetchKind::bypass && layout.chunk_count() > 1 && !fetch.is_streamed,
          blob_.id(), fetch.end > 0 ? bytes_of(fetch) : fetch.unsized_bytes,
          fetch.continues.has_value()};
}

std::uint32_t OriginRequests::stream_end(std::uint32_t from) const {
  const Bitfield& have = blob_.have();
  const std::uint64_t chunk_bytes = blob_.layout().chunk_bytes();
  for (auto held = have.find(true, from); held;) {
    const auto missing = have.find(false, *held);
    if (!missing || (*missing - *held) * chunk_bytes > StartFetch::stream_gap_max)
      return static_cast<std::uint32_t>(*held);
    held = have.find(true, *missing);
  }
  return blob_.layout().chunk_count();
}

void OriginRequests::open(TimePoint now, SwarmFetch fetch, StartFetch command,
                          const ResponsePlan& plan) {
  fetch.is_lead = plan.is_lead;
  fetch.is_last_resort = fetch.end > 0 && sources_.is_ceded(ChunkIndex{fetch.first});
  fetch.continues = command.continues = plan.continues;
  fetch.is_hedge = sources_.are_holders_slow() &&
                   !(is_slicing_ && sources_.partial_wanters().has_slice_readers());
  fetch.is_streamed = is_streaming() && fetch.kind != FetchKind::bypass;
  const FetchId id = fetches_.add(fetch);
  if (fetch.permit) permits_.take(*fetch.permit);
  if (fetch.kind != FetchKind::bypass) ++open_count_;
  if (holds_leases(fetch) && (plan.is_fed || !fetch.is_leased))
    leases_.renew(now, leased_blob(), {fetch.first, fetch.end});
  if (!plan.is_fed) window_->opened(now, id, describe(fetch));
  if (plan.continues) {
    responses_.resume(*plan.continues, id, fetch.end);
  } else if (command.stream_end > 0) {
    if (plan.is_lead && responses_.lead() != nullptr) responses_.drop(responses_.lead()->fetch);
    responses_.add({id, fetch.end, plan.end, plan.is_lead});
    last_tail_ = plan.is_lead ? 0 : fetch.first;
  }
  command.fetch = id;
  command.swarm = blob_.id();
  command.key = blob_.key();
  out_.emit(std::move(command));
}

void OriginRequests::close(TimePoint now, FetchId id, const SwarmFetch& fetch) {
  if (!fetch.is_open()) return;
  if (fetch.kind != FetchKind::bypass) --open_count_;
  window_->closed(now, id);
  if (fetch.permit) permits_.end(now, *fetch.permit, fetch.received);
}

void OriginRequests::start(TimePoint now, FetchKind kind, ExtentIndex extent, ChunkRun chunks,
                           const std::optional<PermitId>& permit, std::uint64_t focus,
                           ResponsePlan plan) {
  const SwarmFetch fetch{.kind = kind,
                         .extent = extent,
                         .first = chunks.first,
                         .next = chunks.first,
                         .end = chunks.end,
                         .is_leased = uses_leases(),
                         .renewed = now,
                         .last_progress = now,
                         .began = now,
                         .permit = permit};
  if (plan.end == 0 && is_streaming() && !blob_.is_provisional() && kind != FetchKind::bypass)
    plan = {stream_end(chunks.end), true};
  const BlobLayout& layout = blob_.layout();
  open(now, fetch,
       {.offset = layout.chunk_offset(ChunkIndex{chunks.first}),
        .length = bytes_of(fetch),
        .stream_end = std::min(layout.size(), plan.end * layout.chunk_bytes()),
        .focus = focus},
       plan);
  assembler_.refresh(chunks.first, chunks.end);
}

void OriginRequests::start_unsized(TimePoint now, FetchKind kind,
                                   const std::optional<PermitId>& permit,
                                   std::uint64_t lowest_offset, std::uint64_t lead_bytes) {
  // Lazy readers further on need only the size.
  const std::uint64_t lazy_bytes =
      lowest_offset < limits::chunk_bytes_min ? tuning_.first_bytes : 1;
  const SwarmFetch fetch{.kind = kind,
                         .cancel_at_chunk = kind == FetchKind::bypass,
                         .is_leased = uses_leases(),
                         .last_progress = now,
                         .began = now,
                         .unsized_bytes = uses_leases() ? lazy_bytes : window_->first_part_bytes(),
                         .permit = permit};
  if (is_streaming() && kind != FetchKind::bypass) lead_bytes = limits::blob_bytes_max;
  if (lead_bytes > 0) unsized_lead_bytes_ = lead_bytes;
  open(now, fetch, {.length = fetch.unsized_bytes, .stream_end = lead_bytes},
       {.is_lead = lead_bytes > 0});
}

void OriginRequests::answered(TimePoint now, FetchId id, bool is_continued) {
  const SwarmFetch& fetch = *fetches_.find(id);
  OriginWindow::Request request = describe(fetch);
  request.is_continued = request.is_continued || is_continued;
  window_->answered(now, id, request);
  if (fetch.first > 0 && !fetch.continues) window_->spent(now);
  if (fetch.end > 0) return;
  const BlobLayout& layout = blob_.layout();
  if (fetch.is_leased && layout.chunk_size(ChunkIndex{0}) > fetch.unsized_bytes)
    return cancel(now, id);
  const std::uint64_t bytes = std::clamp<std::uint64_t>(layout.size(), 1, fetch.unsized_bytes);
  fetches_.set_end(id, to_value(layout.chunk_at(bytes - 1)) + 1);
  responses_.set_chunks(id, fetch.end, layout.chunk_count());
  if (layout.size() > unsized_lead_bytes_) responses_.drop(id);
  fetches_.lease_renewed(now, id);
  if (fetch.is_leased) leases_.renew(now, leased_blob(), {0, fetch.end});
}

std::optional<Duration> OriginRequests::time_to_tail(const SwarmFetch& lead) const {
  if (last_tail_ <= lead.first) return std::nullopt;
  const std::uint64_t distance = (last_tail_ - lead.first) * blob_.layout().chunk_bytes();
  if (distance <= lead.received) return std::nullopt;
  return window_->pace().time_for(distance - lead.received);
}

bool OriginRequests::received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind) {
  const SwarmFetch& fetch = *fetches_.find(id);
  const std::uint64_t before = fetches_.bytes_arrived(now, id, bytes);
  const std::uint64_t added = bytes - std::min(bytes, before);
  const bool has_room = window_->received(now, id, added, is_behind);
  responses_.received(now, id, added, is_behind);
  if (fetch.is_read) return has_room;
  if (fetch.is_lead) fetches_.lead_advanced(now, id, time_to_tail(fetch), is_behind);
  if (fetch.end == 0 || bytes < bytes_of(fetch)) {
    // After a pause of the host, other nodes wait until the first request delivers.
    if (fetch.permit && before < limits::block_bytes && bytes >= limits::block_bytes)
      permits_.report(now, *fetch.permit, bytes);
    return has_room;
  }
  if (fetch.is_leased && fetch.answered_in && bytes > 0)
    pace_.measure(*fetch.answered_in, now - fetch.began - *fetch.answered_in, bytes);
  close(now, id, fetch);
  fetches_.mark_read(id);
  responses_.fetch_read(now, id);
  return true;
}

void OriginRequests::assign_chunks(TimePoint now, FetchId id, bool is_whole) {
  const SwarmFetch& fetch = *fetches_.find(id);
  if (is_whole && fetch.kind != FetchKind::bypass)
    cancel_if(now, [&](const SwarmFetch& other) {
      return &other != &fetch && other.kind != FetchKind::bypass;
    });
  if (is_whole) {
    fetches_.cover_blob(id);
    responses_.drop(id);
  }
  if (is_slicing_ && sources_.are_holders_slow()) {
    fetches_.end_hedge(id);
    for (std::uint32_t i = fetch.next; i < fetch.end; ++i) assembler_.cancel_pulls(ChunkIndex{i});
  }
  assembler_.refresh(fetch.next, fetch.end);
}

void OriginRequests::chunk_stored(TimePoint now, FetchId id, ChunkIndex chunk) {
  const std::uint32_t skipped = fetches_.find(id)->next;
  fetches_.chunk_stored(now, id, chunk);
  assembler_.refresh(skipped, to_value(chunk));
}

void OriginRequests::report_permits(TimePoint now) {
  for (const auto& [id, fetch] : fetches_.all()) {
    if (fetch.permit && fetch.is_open()) permits_.report(now, *fetch.permit, fetch.received);
  }
}

void OriginRequests::cancel(TimePoint now, FetchId id) {
  const SwarmFetch* fetch = fetches_.find_running(id);
  if (fetch == nullptr) return;
  close(now, id, *fetch);
  fetches_.mark_canceled(id);
  responses_.fetch_ended(id, false);
  out_.emit(CancelFetch{id});
  assembler_.refresh(fetch->next, fetch->end);
}

void OriginRequests::cut(TimePoint now, FetchId id, std::uint32_t end) {
  const SwarmFetch& fetch = *fetches_.find(id);
  const ChunkRun rest{end, fetch.end};
  fetches_.cut(id, end);
  responses_.drop(id);
  assembler_.refresh(rest.first, rest.end);
  if (holds_leases(fetch)) leases_.release(now, leased_blob(), rest);
}

void OriginRequests::abandon_all(TimePoint now) {
  for (const auto& [id, fetch] : fetches_.all()) {
    close(now, id, fetch);
    if (!fetch.canceled) out_.emit(CancelFetch{id});
    responses_.fetch_ended(id, false);
  }
  for (const auto& response : responses_.open()) responses_.drop(response.fetch);
  fetches_.clear();
  leases_.release_all(now, leased_blob());
  permits_.resize(now, 0);
  set_starving(false);
  window_->set_claiming(blob_.id(), false);
}

std::optional<SwarmFetch> OriginRequests::remove(TimePoint now, FetchId id) {
  auto fetch = fetches_.remove(id);
  if (!fetch) return std::nullopt;
  close(now, id, *fetch);
  assembler_.refresh(fetch->next, fetch->end);
  if (fetch->is_leased && is_among_slices() && sources_.wanter_count() > 0)
    leases_.keep(now, leased_blob(), {fetch->first, fetch->next});
  if (fetch->is_leased && fetch->next < fetch->end)
    leases_.release(now, leased_blob(), {fetch->next, fetch->end});
  return fetch;
}

std::uint32_t OriginRequests::shared_chunks() const {
  if (sources_.wanter_count() == 0) return lease_chunks_max;
  const content::OriginPace pace = window_->pace();
  const double bytes =
      std::clamp<double>(pace.rate * to_seconds(std::max(tuning_.shared_time, 8 * pace.latency)),
                         static_cast<double>(tuning_.first_bytes), limits::extent_bytes);
  return static_cast<std::uint32_t>(
      (static_cast<std::uint64_t>(bytes) - 1) / blob_.layout().chunk_bytes() + 1);
}

bool OriginRequests::awaits_peers(TimePoint now) const {
  const bool is_patient = is_among_slices() || blob_.is_provisional();
  if (now - blob_.began() >= (is_patient ? tuning_.busy_states_wait : tuning_.peer_states_wait))
    return false;
  return peers_.ready_count() < peers_.all().size() || (is_patient && !sources_.has_news());
}

bool OriginRequests::holds_leases(const SwarmFetch& fetch) const {
  return fetch.is_leased || blob_.is_provisional();
}

std::optional<ChunkRun> OriginRequests::lease(TimePoint now, ChunkRun run) {
  const Duration gap = is_slicing_ ? tuning_.patience_max : tuning_.piece_gap_max;
  if (awaits_peers(now) || sources_.is_expected_by_peers(ChunkIndex{run.first}) ||
      arriving_.is_flowing(now, ChunkIndex{run.first}, gap))
    return std::nullopt;
  return leases_.acquire(now, leased_blob(), run, is_among_slices());
}

void OriginRequests::renew_leases(TimePoint now) {
  for (const auto& [id, fetch] : fetches_.all()) {
    if (!holds_leases(fetch) || fetch.canceled || now - fetch.renewed < Leases::renew_period)
      continue;
    fetches_.lease_renewed(now, id);
    leases_.renew(now, leased_blob(), {is_among_slices() ? fetch.first : fetch.next, fetch.end});
  }
}

}  // namespace waggle::transfer
