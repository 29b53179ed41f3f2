// ReaderBypass: fetches chunks from the origin outside any claim for readers that have waited too
// long.
#include "transfer/origin/reader_bypass.hpp"

#include "base/blob_layout.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::transfer {

ReaderBypass::ReaderBypass(const BlobState& blob, ReaderSet& readers, const FetchTable& fetches,
                           const UpstreamStatus& upstream, HeldClaims& held,
                           const TransferProgress& progress, const ChunkSources& sources,
                           OriginRequests& requests, OutputQueue& out,
                           const SwarmTuning::Bypass& tuning)
    : blob_(blob),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      progress_(progress),
      sources_(sources),
      requests_(requests),
      out_(out),
      tuning_(tuning) {}

void ReaderBypass::serve_all(TimePoint now) {
  if (!upstream_.is_usable(now)) return;
  if (blob_.is_recovering()) return take_over_recovery(now);
  // The quota's next request should bring the rest of the blob, not one chunk.
  if (upstream_.awaited_quota_after(now - readers_.patience())) return;
  if (!blob_.size() && !blob_.is_provisional()) return serve_unsized(now);
  if (!blob_.is_file_open()) return;
  for (const auto& [id, reader] : readers_.all()) serve(now, id, reader);
}

void ReaderBypass::serve_lazy(TimePoint now) {
  if (!upstream_.is_usable(now)) return;
  for (const auto& [id, reader] : readers_.all()) {
    if (reader.lazy) serve(now, id, reader);
  }
}

// The owner of the whole claim delivers nothing. Liveness matters more than origin traffic.
void ReaderBypass::take_over_recovery(TimePoint now) {
  const Duration timeout =
      tuning_.recovery_timeout +
      std::chrono::milliseconds(blob_.size().value_or(0) / tuning_.recovery_bytes_per_ms);
  if (held_.owns_whole() || !fetches_.empty() || now - progress_.last_in_recovery() < timeout)
    return;
  ++out_.stats().bypasses;
  held_.own_whole();
}

void ReaderBypass::serve_unsized(TimePoint now) {
  const Duration patience = readers_.patience();
  const bool has_waited = std::ranges::any_of(readers_.all(), [&](const auto& entry) {
    return now - entry.second.waiting_since >= patience;
  });
  // A request that is younger than that may still get its response head.
  const bool is_covered = std::ranges::any_of(fetches_.all(), [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled &&
           (fetch.kind == FetchKind::bypass || now - fetch.last_progress < patience);
  });
  if (!has_waited || is_covered) return;
  ++out_.stats().bypasses;
  for (const auto& [id, reader] : readers_.all()) readers_.begin_bypass(id, 1);
  requests_.start_unsized(now, FetchKind::bypass);
}

Duration ReaderBypass::patience_of(TimePoint now, const SwarmReader& reader,
                                   ChunkIndex chunk) const {
  const bool peer_has = sources_.any_peer_has(now, chunk);
  const bool has_source = peer_has || sources_.do_holders_serve(now);
  const bool is_segment = readers_.read_ahead() == ReadAhead::none;
  const bool is_queued =
      (has_source || (is_segment && !reader.lazy)) && sources_.is_behind_others(now);
  if (is_queued && (is_segment || sources_.is_link_full()))
    return readers_.patience() * tuning_.queued_segment_factor;
  if (is_queued || (sources_.is_link_full() && !reader.lazy)) return readers_.patience() * 2;
  const bool do_peers_deliver = now - progress_.last_from_peer() < tuning_.peers_active_for;
  if (reader.lazy && has_source)
    return readers_.patience() * (now - progress_.last() < tuning_.peers_active_for &&
                                          readers_.read_ahead() != ReadAhead::eager
                                      ? 2
                                      : 1);
  if (!do_peers_deliver) return reader.patience;
  // Peers are delivering. On full links an origin request would only delay everybody's bytes.
  const Duration extra =
      peer_has ? reader.patience
               : progress_.time_for(tuning_.extra_wait_chunks * blob_.layout().chunk_bytes());
  return reader.patience + std::min(extra, reader.patience);
}

bool ReaderBypass::is_being_fetched(TimePoint now, const SwarmReader& reader, std::uint32_t chunk,
                                    std::optional<TimePoint> began_after) const {
  return std::ranges::any_of(fetches_.all(), [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    if (began_after && fetch.kind != FetchKind::bypass && fetch.began <= *began_after) return false;
    // A lazy reader does not wait until a request for a whole extent has come that far.
    const bool can_overtake = reader.lazy && !fetch.is_leased && !upstream_.lacks_ranges();
    std::uint32_t end = fetch.end;
    if (can_overtake) {
      end = std::min(end, fetch.next + tuning_.lazy_lead_chunks);
    } else if (fetch.is_lead && !reader.lazy &&
               blob_.layout().extent_of(ChunkIndex{chunk}) == fetch.extent) {
      end = chunk + 1;  // its response goes on
    }
    // Without ranges a second request would start at the first byte again.
    return !fetch.canceled && chunk >= fetch.next && chunk < end &&
           (upstream_.lacks_ranges() ||
            now - fetch.last_progress < readers_.patience() + requests_.window().latency());
  });
}

// After a bypass no peer has the following chunk either, so the reader does not wait again. Each
// bypass asks for twice as much, so that a lost extent does not become one request per chunk.
void ReaderBypass::serve(TimePoint now, ReaderId id, const SwarmReader& reader) {
  const auto chunk = readers_.next_chunk(reader);
  if (!chunk || reader.is_ahead) return;
  const BlobLayout& layout = blob_.layout();
  const std::uint32_t first = to_value(*chunk);
  // One connection may be slow while others are not, so an overdue chunk is requested a second
  // time.
  Duration lazy_timeout =
      requests_.pace().reader_patience(layout.chunk_bytes()) + requests_.window().latency();
  // Slices fill the links, so a second request would be no faster while other bytes arrive.
  if (readers_.read_ahead() != ReadAhead::eager &&
      (sources_.is_behind_others(now) || now - progress_.last() < tuning_.peers_active_for))
    lazy_timeout = std::max(lazy_timeout, 2 * readers_.patience());
  const bool is_leased = reader.lazy && requests_.uses_leases();
  const bool is_overdue = is_leased && now - reader.verified_since >= lazy_timeout;
  const auto began_after = is_overdue ? std::optional(now - lazy_timeout) : std::nullopt;
  if (blob_.has(*chunk) || is_being_fetched(now, reader, first, began_after)) {
    readers_.restart_wait(now, id);
    return;
  }
  // Without ranges a bypass is a second download, which starts behind the one that peers pass on.
  if (upstream_.lacks_ranges() && progress_.received_bytes() > 0 &&
      now - progress_.last_from_peer() < readers_.patience())
    return;
  // While not even a bypass brings a chunk, one for each parallel range would only add requests.
  const auto is_bypass = [](const auto& entry) {
    return entry.second.kind == FetchKind::bypass && !entry.second.canceled;
  };
  if (!reader.lazy && reader.bypass_chunks == 0 && blob_.have().count() == 0 &&
      std::ranges::any_of(fetches_.all(), is_bypass))
    return;
  const bool continues = reader.bypass_chunks > 0 && !sources_.is_link_full() &&
                         !sources_.any_peer_has(now, *chunk) &&
                         now - progress_.last_from_peer() >= readers_.patience();
  const bool is_hedge = is_overdue && fetches_.covers(first);
  Duration patience = patience_of(now, reader, *chunk);
  // Overdue cells go first on all links, so a longer wait is not explained by a queue.
  if (blob_.may_offer()) patience = std::min(patience, readers_.patience() * 3 / 2);
  if (!continues && !is_hedge && now - reader.waiting_since < patience) return;
  std::uint32_t chunks = continues ? std::min(2 * reader.bypass_chunks, tuning_.chunks_max) : 1;
  if (reader.end > reader.offset && !is_hedge) chunks = chunks_for(now, reader);
  const ExtentIndex extent = layout.extent_of(*chunk);
  const std::uint32_t limit = std::min(first + chunks, to_value(layout.extent_first_chunk(extent)) +
                                                           layout.extent_chunk_count(extent));
  std::uint32_t end = first + 1;
  while (end < limit && sources_.needs_origin(now, ChunkIndex{end})) ++end;
  if (is_leased && !is_overdue) {
    const auto granted = requests_.lease(now, {first, end});
    if (!granted) return;
    end = granted->end;
  }
  readers_.restart_wait(now, id);
  readers_.begin_bypass(id, chunks);
  ++out_.stats().bypasses;
  if (is_hedge) ++out_.stats().hedges_upstream;
  requests_.start(now, FetchKind::bypass, extent, {first, end}, std::nullopt,
                  is_leased && end - first <= 2 ? focus_of(now, reader) : 0);
}

// Another range may begin in the last chunk, and must not wait for the end of a long response.
std::uint32_t ReaderBypass::chunks_for(TimePoint now, const SwarmReader& reader) const {
  const BlobLayout& layout = blob_.layout();
  const std::uint64_t end = std::min(reader.end, layout.size());
  const std::uint32_t chunks =
      to_value(layout.chunk_at(end - 1)) + 1 - to_value(layout.chunk_at(reader.offset));
  if (readers_.read_ahead() == ReadAhead::eager || requests_.window().has_quota(now)) return chunks;
  if (const std::uint32_t most = requests_.shared_chunks(); chunks > most) return most;
  if (end == layout.size() || end % layout.chunk_bytes() == 0 || chunks <= tuning_.lazy_lead_chunks)
    return chunks;
  const content::OriginPace pace = requests_.window().pace();
  const bool is_long =
      pace.rate == 0 || pace.time_for(end - reader.offset) > pace.latency + tuning_.focus_gain_min;
  return is_long ? chunks - 1 : chunks;
}

std::uint64_t ReaderBypass::focus_of(TimePoint now, const SwarmReader& reader) const {
  const OriginWindow& window = requests_.window();
  const content::OriginPace pace = window.pace();
  const std::uint64_t skipped = reader.offset % blob_.layout().chunk_bytes();
  const bool pays = pace.rate > 0
                        ? pace.time_for(skipped) > tuning_.focus_gain_min + pace.latency / 2
                        : skipped >= tuning_.focus_bytes_min;
  return pays && !window.has_quota(now) ? reader.offset : 0;
}

}  // namespace waggle::transfer
