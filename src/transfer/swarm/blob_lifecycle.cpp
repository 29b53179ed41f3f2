// BlobLifecycle: the transitions in a swarm's life that concern all its parts.
#include "transfer/swarm/blob_lifecycle.hpp"

#include "base/ids.hpp"
#include "base/limits.hpp"

namespace waggle::transfer {

BlobLifecycle::BlobLifecycle(BlobState& blob, ReaderSet& readers, PeerSet& peers, HeldClaims& held,
                             ChunkAssembler& assembler, ChunkVerifier& verifier,
                             OriginRequests& requests, HaveBatcher& haves, SwarmOffers& offers)
    : blob_(blob),
      readers_(readers),
      peers_(peers),
      held_(held),
      assembler_(assembler),
      verifier_(verifier),
      requests_(requests),
      haves_(haves),
      offers_(offers) {}

void BlobLifecycle::hint_size(TimePoint now, std::uint64_t size) {
  if (!blob_.size()) change_size(now, size, false);
}

void BlobLifecycle::confirm_size(TimePoint now, std::uint64_t size) {
  if (blob_.size() == size) return blob_.set_size(size, true);
  change_size(now, size, true);
}

void BlobLifecycle::restart(TimePoint now) {
  assembler_.drop_all();
  requests_.abandon_all(now);
  held_.release_all(now);
  haves_.reset();
  start_empty();
  // Peers learn that what follows is unrelated to what this node sent before.
  peers_.broadcast_state();
}

void BlobLifecycle::prove(TimePoint now, const Digest& digest) {
  blob_.mark_proven(digest);
  assembler_.drop_all();
  requests_.abandon_all(now);
  blob_.commit(verifier_.ban_liars(now));
}

void BlobLifecycle::committed(TimePoint now, bool ok) {
  if (!blob_.is_proven() || blob_.is_committed()) return;
  if (!ok) return fail(now, SwarmError::store_failed);
  blob_.mark_committed();
  // Nodes that do not know the digest yet find a finished segment through its WANT.
  if (!blob_.is_provisional()) held_.withdraw(now, true);
  haves_.send_state();
}

void BlobLifecycle::fail(TimePoint now, SwarmError error) {
  if (blob_.is_ended()) return;
  blob_.report_failure(error);
  close(now, error == SwarmError::bad_upstream);
}

void BlobLifecycle::close(TimePoint now, bool discard) {
  if (blob_.is_ended()) return;
  verifier_.close();
  // The peers of a blob that stays in the cache go on being served from there.
  if (!blob_.is_cached()) peers_.broadcast_close();
  blob_.end(now, discard);
}

void BlobLifecycle::change_size(TimePoint now, std::uint64_t size, bool is_confirmed) {
  if (size > limits::blob_bytes_max) return fail(now, SwarmError::too_large);
  const bool was_known = blob_.size().has_value();
  blob_.set_size(size, is_confirmed);
  if (was_known) {
    restart(now);
  } else {
    held_.release_beyond_end(now);
    start_empty();
  }
  readers_.size_changed();
}

void BlobLifecycle::start_empty() {
  blob_.clear_chunks();
  assembler_.reset();
  peers_.recount();
  verifier_.reset();
  offers_.reset();
  blob_.create_file();
}

}  // namespace waggle::transfer
