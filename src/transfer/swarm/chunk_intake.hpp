// Takes finished chunks into the blob, from a resumed file, from peers or from the origin, and
// tells every part that depends on them.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/offers/swarm_offers.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/have_batcher.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/proof_supervisor.hpp"

#include <optional>
#include <span>

namespace waggle::transfer {

class ChunkIntake {
 public:
  ChunkIntake(BlobState& blob, HeldClaims& held, ChunkAssembler& assembler,
              TransferProgress& progress, ChunkVerifier& verifier, HaveBatcher& haves,
              SwarmOffers& offers, ProofSupervisor& proofs, OutputQueue& out);

  /// The opened file holds these chunks.
  void resume(TimePoint now, std::span<const StoredChunk> chunks);
  /// A download has passed its proof.
  void verified(TimePoint now, ChunkIndex chunk, SessionId source, const Download& download,
                std::span<const ChunkHash> blocks);
  /// A fetch has stored the chunk.
  void fetched(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
               const std::optional<LinkProof>& link,
               const std::optional<Signature>& signature = std::nullopt);

 private:
  /// May prove the blob, restart it or end the swarm.
  void add(TimePoint now, ChunkIndex chunk, ChunkSource source,
           std::span<const ChunkHash> blocks = {});

  BlobState& blob_;
  HeldClaims& held_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  ChunkVerifier& verifier_;
  HaveBatcher& haves_;
  SwarmOffers& offers_;
  ProofSupervisor& proofs_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
