// MismatchHandler: handles chunks that fail verification.
#include "transfer/verify/mismatch_handler.hpp"

#include "transfer/chunk.hpp"

namespace waggle::transfer {

MismatchHandler::MismatchHandler(const BlobState& blob, PendingWork& work,
                                 ChunkAssembler& assembler, TransferProgress& progress,
                                 ChunkVerifier& verifier, OutputQueue& out)
    : blob_(blob),
      work_(work),
      assembler_(assembler),
      progress_(progress),
      verifier_(verifier),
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

void MismatchHandler::attestation_contradicts(TimePoint now, ChunkIndex chunk,
                                              const Download& download) {
  count_failure();
  verifier_.blame_signer(now, *download.crec);
  assembler_.refresh(chunk);
}

void MismatchHandler::count_failure() {
  ++out_.stats().verify_failures_peer;
  progress_.roll_back();
  work_.sources_changed();
}

}  // namespace waggle::transfer
