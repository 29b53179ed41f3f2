// Handles chunks that fail verification: assigns blame, and has the wrong bytes replaced.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_tracker.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_supervisor.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/stripe_evidence.hpp"

#include <span>

namespace waggle::transfer {

/// The `download` arguments have already been taken out of the assembler.
class MismatchHandler {
 public:
  MismatchHandler(const BlobState& blob, PendingWork& work, ChunkAssembler& assembler,
                  TransferProgress& progress, StripeEvidence& evidence, ChunkVerifier& verifier,
                  RepairScheduler& repairs, PeerTracker& tracker, RelaySupervisor& supervisor,
                  OutputQueue& out);

  /// A chunk from one peer was wrong.
  void pulled_chunk_failed(TimePoint now, ChunkIndex chunk, SessionId source,
                           const Download& download, std::span<const ChunkHash> blocks);
  /// Some predecessor forwarded wrong bytes. If the attestation shows which blocks they are, only
  /// those are replaced, because many nodes then ask the few that have them. Otherwise, and after
  /// repeated failures, the whole chunk is pulled from one peer that answers for it.
  void relayed_chunk_failed(TimePoint now, ChunkIndex chunk, const Download& download,
                            std::span<const ChunkHash> blocks);
  /// The attestation's hash and link cannot both be true, so its signer is banned. The sender is
  /// not: it had reason to believe one of the two.
  void attestation_contradicts(TimePoint now, ChunkIndex chunk, SessionId source,
                               const Download& download);
  /// A vouch for a chunk that failed may show that its wrong stripes have to be pulled.
  void on_relay_vouch(TimePoint now, const NodeId& node, const RelayVouchMessage& message);
  /// What every failure means for the statistics and the progress.
  void count_failure();

 private:
  const BlobState& blob_;
  PendingWork& work_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  StripeEvidence& evidence_;
  ChunkVerifier& verifier_;
  RepairScheduler& repairs_;
  PeerTracker& tracker_;
  RelaySupervisor& supervisor_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
