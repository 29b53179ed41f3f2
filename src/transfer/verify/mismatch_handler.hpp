// Handles chunks that fail verification: assigns blame, and has the wrong bytes replaced.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <span>

namespace waggle::transfer {

/// The `download` arguments have already been taken out of the assembler.
class MismatchHandler {
 public:
  MismatchHandler(const BlobState& blob, PendingWork& work, ChunkAssembler& assembler,
                  TransferProgress& progress, ChunkVerifier& verifier, OutputQueue& out);

  /// A chunk from one peer was wrong.
  void pulled_chunk_failed(TimePoint now, ChunkIndex chunk, SessionId source,
                           const Download& download, std::span<const ChunkHash> blocks);
  /// The attestation's hash and link cannot both be true, so its signer is banned. The sender is
  /// not: it had reason to believe one of the two.
  void attestation_contradicts(TimePoint now, ChunkIndex chunk, const Download& download);
  /// What every failure means for the statistics and the progress.
  void count_failure();

 private:
  const BlobState& blob_;
  PendingWork& work_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  ChunkVerifier& verifier_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
