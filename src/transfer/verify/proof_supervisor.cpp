// ProofSupervisor: acts on the outcome of the whole blob's proof.
#include "transfer/verify/proof_supervisor.hpp"

#include "transfer/verify/running_proof.hpp"

#include <utility>

namespace waggle::transfer {

ProofSupervisor::ProofSupervisor(const LocalNode& node, BlobState& blob, HeldClaims& held,
                                 TransferProgress& progress, BlameLedger& blame, MidstateList& list,
                                 BlobProver& prover, ChunkVerifier& verifier,
                                 BlobLifecycle& lifecycle, const TaintedDigests& tainted)
    : node_(node),
      blob_(blob),
      held_(held),
      progress_(progress),
      blame_(blame),
      list_(list),
      prover_(prover),
      verifier_(verifier),
      lifecycle_(lifecycle),
      tainted_(tainted) {}

void ProofSupervisor::resume_recovery(TimePoint now) {
  if (tainted_.is_refuted(now, blob_.key().digest, blob_.key().origin)) enter_recovery(now);
}

void ProofSupervisor::advance(TimePoint now) {
  if (blob_.is_proven() || blob_.is_ended() || !blob_.size()) return;
  const RunningProof::Verdict verdict = prover_.advance(now);
  if (verdict == RunningProof::Verdict::proven) lifecycle_.prove(now, prover_.running().digest());
  if (verdict == RunningProof::Verdict::refuted) digest_mismatched(now);
}

void ProofSupervisor::link_hashed(TimePoint now, ChunkIndex chunk, std::optional<Midstate> end,
                                  std::optional<Digest> digest) {
  if (!end && !digest) return lifecycle_.fail(now, SwarmError::store_failed);
  prover_.hashed(chunk, end, digest);
  advance(now);
}

void ProofSupervisor::on_midstates(TimePoint now, SessionId session, const NodeId& node,
                                   const MidstatesMessage& message) {
  if (blob_.is_provisional()) return;  // a list ends in a digest
  auto list = list_.add_part(now, session, node, message);
  if (!list) return;
  // Chunks that passed the former list need not pass this one. The digest will show which is true.
  if (list_.contradicts_former(*list)) {
    prover_.taint(now, Taint::convicted);
    lifecycle_.restart(now);
  }
  prover_.use_list(list->states);
  list_.adopt(std::move(*list));
  verifier_.submit_waiting();
}

void ProofSupervisor::on_reached(TimePoint now, SessionId session, const NodeId& node,
                                 const ReachedMessage& message) {
  if (prover_.on_reached(session, node, message)) advance(now);
}

void ProofSupervisor::node_banned(TimePoint now, const NodeId& node) {
  if (!list_.is_signed_by(node)) return;
  if (list_.linked().none() || blob_.is_proven() || blob_.is_ended()) return list_.drop(false);
  prover_.taint(now, Taint::convicted);
  lifecycle_.restart(now);
}

// Every chunk passed its proof and yet the whole is wrong: a node signed a lie, or the origin sent
// wrong bytes.
void ProofSupervisor::digest_mismatched(TimePoint now) {
  prover_.taint(now, Taint::refuted);
  const bool is_origin_at_fault = blob_.is_recovering() && !blob_.has_foreign_chunks();
  if (++mismatches_ == node_.tuning().prover.mismatches_max || is_origin_at_fault)
    return lifecycle_.fail(now, SwarmError::bad_upstream);
  verifier_.dispute_all();
  held_.withdraw(now, false);
  enter_recovery(now);
  lifecycle_.restart(now);
  list_.forgive_refused();
}

// In recovery attestations do not count. One node fetches the whole blob under a separate claim,
// and the midstates that it proves are the list for all others.
void ProofSupervisor::enter_recovery(TimePoint now) {
  blob_.lower_trust();
  progress_.recovery_began(now);
  held_.use_recovery_key();
  blame_.restore_disputes();
}

}  // namespace waggle::transfer
