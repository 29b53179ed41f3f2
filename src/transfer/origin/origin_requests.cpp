// OriginRequests: starts and cancels one swarm's requests to the origin, and holds the chunk leases
// that cover them when readers are lazy.
#include "transfer/origin/origin_requests.hpp"

#include "base/blob_layout.hpp"

#include <algorithm>

namespace waggle::transfer {

OriginRequests::OriginRequests(const BlobState& blob, const PeerSet& peers, FetchTable& fetches,
                               const UpstreamStatus& upstream, ChunkAssembler& assembler,
                               const RelayTable& relays, Leases& leases, SwarmRoutes& routes,
                               OutputQueue& out, const SwarmTuning::Slices& tuning)
    : blob_(blob),
      peers_(peers),
      fetches_(fetches),
      upstream_(upstream),
      assembler_(assembler),
      relays_(relays),
      leases_(leases),
      routes_(routes),
      out_(out),
      tuning_(tuning),
      pace_(tuning) {}

std::uint64_t OriginRequests::bytes_of(const SwarmFetch& fetch) const {
  const BlobLayout& layout = blob_.layout();
  const ChunkIndex last{fetch.end - 1};
  return layout.chunk_offset(last) + layout.chunk_size(last) -
         layout.chunk_offset(ChunkIndex{fetch.first});
}

bool OriginRequests::is_fetched_elsewhere(TimePoint now, std::uint32_t chunk) const {
  return relays_.is_flowing(now, ChunkIndex{chunk}, tuning_.relay_gap_max) ||
         is_lease_denied(chunk);
}

void OriginRequests::start(TimePoint now, FetchKind kind, ExtentIndex extent, std::uint32_t first,
                           std::uint32_t end) {
  const FetchId id = routes_.add_fetch(blob_.id());
  const SwarmFetch fetch{.kind = kind,
                         .extent = extent,
                         .first = first,
                         .next = first,
                         .end = end,
                         .is_leased = uses_leases(),
                         .renewed = now,
                         .last_progress = now,
                         .began = now};
  fetches_.add(id, fetch);
  assembler_.refresh(first, end);
  out_.emit(StartFetch{id, blob_.id(), blob_.key(), blob_.layout().chunk_offset(ChunkIndex{first}),
                       bytes_of(fetch)});
}

void OriginRequests::start_unsized(TimePoint now, FetchKind kind) {
  const FetchId id = routes_.add_fetch(blob_.id());
  fetches_.add(id, {.kind = kind,
                    .cancel_at_chunk = kind == FetchKind::bypass,
                    .is_leased = uses_leases(),
                    .last_progress = now,
                    .began = now});
  out_.emit(StartFetch{id, blob_.id(), blob_.key(), 0, uses_leases() ? tuning_.first_bytes : 0});
}

void OriginRequests::cancel(FetchId id) {
  SwarmFetch* fetch = fetches_.find_running(id);
  if (fetch == nullptr) return;
  fetch->canceled = true;
  out_.emit(CancelFetch{id});
  assembler_.refresh(fetch->next, fetch->end);
}

void OriginRequests::abandon_all() {
  for (const auto& [id, fetch] : fetches_.all()) {
    if (!fetch.canceled) out_.emit(CancelFetch{id});
    routes_.remove_fetch(id);
  }
  fetches_.clear();
}

void OriginRequests::mark_read(TimePoint now, SwarmFetch& fetch) {
  if (fetch.is_leased && !fetch.is_read && fetch.answered_in && fetch.received > 0) {
    pace_.measure(*fetch.answered_in, now - fetch.began - *fetch.answered_in, fetch.received);
  }
  fetch.is_read = true;
}

std::optional<SwarmFetch> OriginRequests::remove(TimePoint now, FetchId id) {
  routes_.remove_fetch(id);
  const SwarmFetch* found = fetches_.find(id);
  if (found == nullptr) return std::nullopt;
  const SwarmFetch fetch = *found;
  fetches_.erase(id);
  assembler_.refresh(fetch.next, fetch.end);
  if (fetch.is_leased && fetch.next < fetch.end)
    leases_.release(now, leased_blob(), {fetch.next, fetch.end});
  return fetch;
}

std::optional<ChunkRun> OriginRequests::lease(TimePoint now, ChunkRun run) {
  const bool awaits_peers =
      now - blob_.began() < tuning_.peer_states_wait && peers_.ready_count() < peers_.all().size();
  if (awaits_peers || relays_.is_flowing(now, ChunkIndex{run.first}, tuning_.relay_gap_max))
    return std::nullopt;
  return leases_.acquire(now, leased_blob(), run);
}

void OriginRequests::renew_leases(TimePoint now) {
  for (auto& [id, fetch] : fetches_.all()) {
    if (!fetch.is_leased || fetch.canceled || now - fetch.renewed < Leases::renew_period) continue;
    fetch.renewed = now;
    leases_.renew(now, leased_blob(), {fetch.next, fetch.end});
  }
}

void OriginRequests::bound_first_slice(TimePoint now, FetchId id) {
  if (blob_.layout().chunk_size(ChunkIndex{0}) > tuning_.first_bytes) return cancel(id);
  SwarmFetch& fetch = *fetches_.find(id);
  const std::uint64_t bytes = std::clamp<std::uint64_t>(*blob_.size(), 1, tuning_.first_bytes);
  fetch.end = to_value(blob_.layout().chunk_at(bytes - 1)) + 1;
  fetch.renewed = now;
  leases_.renew(now, leased_blob(), {0, fetch.end});
  assembler_.refresh(0, fetch.end);
}

}  // namespace waggle::transfer
