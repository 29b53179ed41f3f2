// BlobLifecycle: the transitions in a swarm's life that concern all its parts.
#include "transfer/swarm/blob_lifecycle.hpp"

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "transfer/swarm/transient.hpp"

namespace waggle::transfer {

BlobLifecycle::BlobLifecycle(BlobState& blob, PendingWork& work, ReaderSet& readers, PeerSet& peers,
                             HeldClaims& held, ChunkAssembler& assembler, BlameLedger& blame,
                             ChunkVerifier& verifier, OriginRequests& requests, ClaimDemand& demand,
                             HaveBatcher& haves, BlockRequests& blocks, RelaySupervisor& supervisor,
                             std::map<Digest, std::uint64_t>& complete, OutputQueue& out)
    : blob_(blob),
      work_(work),
      readers_(readers),
      peers_(peers),
      held_(held),
      assembler_(assembler),
      blame_(blame),
      verifier_(verifier),
      requests_(requests),
      demand_(demand),
      haves_(haves),
      blocks_(blocks),
      supervisor_(supervisor),
      complete_(complete),
      out_(out) {}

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
  blocks_.reset();
  supervisor_.reset();
  start_empty();
  // Peers learn that what follows is unrelated to what this node sent before.
  peers_.broadcast_state();
}

void BlobLifecycle::prove(TimePoint now) {
  blob_.mark_proven();
  assembler_.drop_all();
  requests_.abandon_all(now);
  const auto midstates = verifier_.ban_liars(now);
  out_.emit(SwarmProven{blob_.id()});
  if (is_transient(blob_.key())) return;
  out_.emit(CommitBlob{blob_.id(), {midstates.begin(), midstates.end()}});
  work_.claims_changed();
}

void BlobLifecycle::committed(TimePoint now, bool ok) {
  if (!blob_.is_proven() || blob_.is_committed()) return;
  if (!ok) return fail(now, SwarmError::store_failed);
  blob_.mark_committed();
  demand_.withdraw(now, true);
  complete_[blob_.key().digest] = *blob_.size();
  out_.emit(SwarmCommitted{blob_.id(), blob_.key().digest, *blob_.size()});
  haves_.send_state();
}

void BlobLifecycle::fail(TimePoint now, SwarmError error) {
  if (blob_.is_ended()) return;
  out_.emit(SwarmFailed{blob_.id(), error});
  close(now, error == SwarmError::bad_upstream);
}

void BlobLifecycle::close(TimePoint now, bool discard) {
  if (blob_.is_ended()) return;
  supervisor_.stop();
  assembler_.drop_all();
  requests_.abandon_all(now);
  demand_.withdraw(now, false);
  held_.close();
  if (!blob_.is_committed()) blame_.archive_disputes();
  // The peers of a blob that stays in the cache go on being served from there.
  if (!blob_.is_committed() || !complete_.contains(blob_.key().digest)) {
    for (const SessionId session : peers_.sessions()) out_.send(session, CloseMessage{blob_.tag()});
  }
  blob_.close_file(discard);
  work_.claims_changed();
  blob_.mark_ended();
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
  readers_.update_windows();
}

void BlobLifecycle::start_empty() {
  blob_.clear_chunks();
  assembler_.reset();
  peers_.recount();
  verifier_.reset();
  blob_.create_file();
  work_.sources_changed();
}

}  // namespace waggle::transfer
