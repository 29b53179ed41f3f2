// ChunkIntake: takes finished chunks into the blob, from a resumed file, from peers or from the
// origin, and tells every part that depends on them.
#include "transfer/swarm/chunk_intake.hpp"

#include <cstdint>

namespace waggle::transfer {

ChunkIntake::ChunkIntake(BlobState& blob, HeldClaims& held, ChunkAssembler& assembler,
                         TransferProgress& progress, ChunkVerifier& verifier, HaveBatcher& haves,
                         SwarmOffers& offers, ProofSupervisor& proofs, OutputQueue& out)
    : blob_(blob),
      held_(held),
      assembler_(assembler),
      progress_(progress),
      verifier_(verifier),
      haves_(haves),
      offers_(offers),
      proofs_(proofs),
      out_(out) {}

void ChunkIntake::resume(TimePoint now, std::span<const StoredChunk> chunks) {
  out_.emit(SwarmSize{blob_.id(), *blob_.size()});
  if (*blob_.size() == 0) add(now, ChunkIndex{0}, ChunkSource::local);
  for (const StoredChunk& stored : chunks) {
    if (!blob_.contains(stored.chunk)) continue;
    verifier_.add_stored(stored);
    add(now, stored.chunk, ChunkSource::local);
  }
  haves_.send_state();
}

void ChunkIntake::verified(TimePoint now, ChunkIndex chunk, SessionId source,
                           const Download& download, std::span<const ChunkHash> blocks) {
  if (blob_.has(chunk)) return;
  verifier_.add_verified(chunk, download, blocks);
  // The sender can then serve another node, and knows that the chunk has a second source.
  if (out_.sessions().find(source) != nullptr) out_.send(source, HaveMessage{blob_.tag(), {chunk}});
  if (source == piece_source) out_.stats().relayed_bytes += download.size;
  add(now, chunk, ChunkSource::peer, blocks);
}

void ChunkIntake::fetched(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                          const std::optional<LinkProof>& link,
                          const std::optional<Signature>& signature) {
  verifier_.add_fetched(chunk, blocks, link, signature);
  add(now, chunk, ChunkSource::upstream, blocks);
}

void ChunkIntake::add(TimePoint now, ChunkIndex chunk, ChunkSource source,
                      std::span<const ChunkHash> blocks) {
  if (!blob_.add_chunk(chunk, source)) return;
  progress_.chunk_stored(now, chunk, source);
  assembler_.mark_assigned(chunk);
  offers_.chunk_stored(now, chunk, source, blocks);
  assembler_.cancel_all_sources(chunk);
  verifier_.chunk_stored(chunk);
  out_.emit(ChunkReady{blob_.id(), chunk, source});
  const std::uint64_t bytes = blob_.layout().chunk_size(chunk);
  if (source == ChunkSource::peer) out_.stats().peer_bytes += bytes;
  if (source == ChunkSource::upstream) out_.stats().upstream_chunk_bytes += bytes;
  haves_.queue(now, chunk, source == ChunkSource::upstream);
  const ExtentIndex extent = blob_.layout().extent_of(chunk);
  if (blob_.complete_extent(extent)) held_.extent_completed(now, extent);
  proofs_.advance(now);
}

}  // namespace waggle::transfer
