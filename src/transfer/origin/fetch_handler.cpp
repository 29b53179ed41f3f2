// FetchHandler: handles the driver's reports on one swarm's origin requests.
#include "transfer/origin/fetch_handler.hpp"

#include "base/blob_layout.hpp"

namespace waggle::transfer {

FetchHandler::FetchHandler(const BlobState& blob, PendingWork& work, FetchTable& fetches,
                           UpstreamStatus& upstream, HeldClaims& held, TransferProgress& progress,
                           OriginRequests& requests, BlobLifecycle& lifecycle, ChunkIntake& intake)
    : blob_(blob),
      work_(work),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      progress_(progress),
      requests_(requests),
      lifecycle_(lifecycle),
      intake_(intake) {}

void FetchHandler::on_head(TimePoint now, FetchId id, const FetchHead& head) {
  const SwarmFetch* fetch = fetches_.find_running(id);
  if (fetch == nullptr) return;
  if (head.status != 200 && head.status != 206) return;  // on_end() learns what it means
  upstream_.answered(head.logged_in);
  progress_.origin_responded(now);
  fetches_.head_arrived(now, id);
  if (!head.total_size) {
    if (!blob_.size() || head.whole) lifecycle_.fail(now, SwarmError::unsupported);
    return;
  }
  const bool is_size_news = !blob_.is_size_confirmed();
  const bool was_size_wrong = blob_.size() && blob_.size() != head.total_size;
  lifecycle_.confirm_size(now, *head.total_size);
  if (blob_.is_ended()) return;
  const bool is_range_news = head.whole && !upstream_.lacks_ranges();
  if (head.whole) upstream_.mark_without_ranges();
  if (!blob_.is_recovering() && (is_size_news || is_range_news))
    held_.report_size(now, *head.total_size);
  if (was_size_wrong)
    return;  // the restart has abandoned the fetch, and the extent is claimed again
  if (head.whole) fetches_.end_lease(id);
  requests_.answered(now, id, head.is_continued);
  work_.claims_changed();
  if (fetch->canceled) return;
  // Only one node should stream the whole blob. One that asked for the middle gives way, unless it
  // already knew that the origin ignores ranges.
  if (head.whole && fetch->kind == FetchKind::bypass && fetch->first > 0 &&
      (is_range_news || fetches_.covers(0)))
    return requests_.cancel(now, id);
  if (is_range_news && fetch->extent != ExtentIndex{0}) {
    requests_.cancel(now, id);
    return held_.release(now, fetch->extent);
  }
  requests_.assign_chunks(now, id, head.whole);
}

void FetchHandler::on_progress(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind) {
  const SwarmFetch* fetch = fetches_.find_running(id);
  if (fetch == nullptr) return;
  progress_.origin_responded(now);
  if (requests_.received(now, id, bytes, is_behind)) work_.claims_changed();
  if (fetch->kind == FetchKind::whole && held_.owns_whole()) {
    const BlobLayout& layout = blob_.layout();
    const std::uint64_t partial = blob_.size() ? bytes % layout.chunk_bytes() : bytes;
    held_.report_progress(whole_blob_claim, blob_.have().count() * layout.chunk_bytes() + partial);
  }
}

void FetchHandler::on_chunk(TimePoint now, FetchId id, ChunkIndex chunk,
                            std::span<const ChunkHash> blocks, ChunkVerdict verdict,
                            const std::optional<LinkProof>& link,
                            const std::optional<Signature>& signature) {
  const SwarmFetch* fetch = fetches_.find(id);
  if (fetch == nullptr || !blob_.contains(chunk)) return;
  if (verdict != ChunkVerdict::ok) return lifecycle_.fail(now, SwarmError::store_failed);
  requests_.chunk_stored(now, id, chunk);
  upstream_.delivered(blob_.layout().chunk_size(chunk));
  intake_.fetched(now, chunk, blocks, link, signature);
  if (blob_.is_ended()) return;
  fetch = fetches_.find(id);  // a verdict on the whole blob ends all fetches
  if (fetch != nullptr && (fetch->cancel_at_chunk || (fetch->is_cut && fetch->next >= fetch->end)))
    requests_.cancel(now, id);
  work_.claims_changed();
}

bool FetchHandler::on_end(TimePoint now, FetchId id, const FetchEnd& end) {
  using Kind = FetchEnd::Kind;
  const auto fetch = requests_.remove(now, id);
  requests_.responses().fetch_ended(id, end.kind == Kind::complete);
  if (!fetch) return false;
  work_.sources_changed();
  if (fetch->canceled) return false;
  // After a complete fetch the claim stays: chunks before its start may still come from peers.
  if (end.kind == Kind::complete && fetch->end > 0 && fetch->next >= fetch->end) return false;
  const bool is_throttled = end.kind == Kind::throttled;
  OriginWindow& window = requests_.window();
  if (is_throttled && end.was_sent) window.refused(now);
  // The claims stay while other requests deliver, and through a pause that the whole cluster keeps.
  const Duration pause = end.retry_after.value_or(Duration());
  const bool is_brief = !end.was_sent && upstream_.is_brief(pause);
  // The other requests of an object belong to the swarms of its other segments.
  const bool has_siblings =
      is_throttled && end.was_sent && blob_.is_provisional() && window.limits_connections(now);
  const bool has_others =
      has_siblings || requests_.open_count() > 0 || !requests_.responses().open().empty();
  // A client that fell back would meet the same quota, which this node may even have used up.
  const bool awaits_quota =
      is_throttled && end.is_quota &&
      (window.has_spent(now) || (window.is_delivering(now) && upstream_.is_one_step(pause)));
  if (awaits_quota) {
    const bool takes_turn = !has_others && pause == Duration();
    upstream_.await_quota(now, takes_turn ? window.next_attempt(now) - now : pause);
    // Whichever node gets the next request through needs the claims.
    if (!has_others && !is_brief) held_.release_idle(now);
    return false;
  }
  if (is_throttled && (has_others || is_brief)) {
    upstream_.pause(now, pause);
    return false;
  }
  if (fetch->kind != FetchKind::bypass && !has_others) held_.release_idle(now);
  if (fetch->kind == FetchKind::whole) held_.release_whole(now);
  if (end.kind == Kind::gave_up) {
    upstream_.mark_given_up();
  } else if (end.kind == Kind::unauthorized) {
    upstream_.mark_unauthorized();  // the swarm fails once a reader depends on the origin
  } else if (end.kind == Kind::not_found) {
    upstream_.mark_not_found();
  } else if (end.kind != Kind::canceled) {
    upstream_.set_alive(end.is_origin_alive);
    upstream_.failed(now, end.retry_after);
  }
  return end.kind == Kind::not_found;
}

}  // namespace waggle::transfer
