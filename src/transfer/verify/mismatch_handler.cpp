// MismatchHandler: handles chunks that fail verification.
#include "transfer/verify/mismatch_handler.hpp"

#include "transfer/relay/relay.hpp"

namespace waggle::transfer {

MismatchHandler::MismatchHandler(const BlobState& blob, PendingWork& work,
                                 ChunkAssembler& assembler, TransferProgress& progress,
                                 StripeEvidence& evidence, ChunkVerifier& verifier,
                                 RepairScheduler& repairs, PeerTracker& tracker,
                                 RelaySupervisor& supervisor, OutputQueue& out)
    : blob_(blob),
      work_(work),
      assembler_(assembler),
      progress_(progress),
      evidence_(evidence),
      verifier_(verifier),
      repairs_(repairs),
      tracker_(tracker),
      supervisor_(supervisor),
      out_(out) {}

void MismatchHandler::pulled_chunk_failed(TimePoint now, ChunkIndex chunk, SessionId source,
                                          const Download& download,
                                          std::span<const ChunkHash> blocks) {
  count_failure();
  assembler_.refresh(chunk);
  // The buffer of a closed session may have gone with it, which is not the sender's fault.
  const bool is_accountable = out_.sessions().find(source) != nullptr;
  if (is_accountable && !blob_.has(chunk)) verifier_.blame_sender(now, chunk, download, blocks);
}

void MismatchHandler::relayed_chunk_failed(TimePoint now, ChunkIndex chunk,
                                           const Download& download,
                                           std::span<const ChunkHash> blocks) {
  ++out_.stats().relay_failures;
  count_failure();
  if (evidence_.chunk_failed(now, chunk, download, blocks)) {
    // The signer has the chunk, whether it has said so or not.
    tracker_.assume_has(now, download.crec->signer.node_id(), chunk);
    repairs_.schedule(now);
  } else {  // the node that fetches the chunk in place of a banned signer will relay it
    supervisor_.retire(now, chunk);
    out_.emit(DropBuffer{blob_.id(), chunk, relay_source});
    assembler_.refresh(chunk);
  }
}

void MismatchHandler::attestation_contradicts(TimePoint now, ChunkIndex chunk, SessionId source,
                                              const Download& download) {
  count_failure();
  verifier_.blame_signer(now, *download.crec);
  if (source == relay_source) supervisor_.retire(now, chunk);
  assembler_.refresh(chunk);
}

void MismatchHandler::on_relay_vouch(TimePoint now, const NodeId& node,
                                     const RelayVouchMessage& message) {
  if (evidence_.add_vouch(now, node, message)) repairs_.schedule(now);
}

void MismatchHandler::count_failure() {
  ++out_.stats().verify_failures_peer;
  progress_.roll_back();
  work_.sources_changed();
}

}  // namespace waggle::transfer
