// The transitions in a swarm's life that concern all its parts: the size becomes known, the blob
// starts again, is proven, is committed, or the swarm ends.
#pragma once

#include "base/time.hpp"
#include "transfer/offers/swarm_offers.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/peers/have_batcher.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <cstdint>

namespace waggle::transfer {

class BlobLifecycle {
 public:
  BlobLifecycle(BlobState& blob, ReaderSet& readers, PeerSet& peers, HeldClaims& held,
                ChunkAssembler& assembler, ChunkVerifier& verifier, OriginRequests& requests,
                HaveBatcher& haves, SwarmOffers& offers);

  /// Takes a size from the index, a peer or a registrar. The first hint stays until the origin
  /// speaks.
  void hint_size(TimePoint now, std::uint64_t size);
  /// Takes the size that the origin states. If a hint was wrong, the blob starts again.
  void confirm_size(TimePoint now, std::uint64_t size);
  /// The chunks so far are worthless, because the size or the digest is another: starts again with
  /// an empty file.
  void restart(TimePoint now);
  /// The digest matches: stops all transfers, bans the liars and commits the blob.
  void prove(TimePoint now, const Digest& digest);
  /// The driver's answer to CommitBlob.
  void committed(TimePoint now, bool ok);
  void fail(TimePoint now, SwarmError error);
  /// The exchange destroys the swarm before the next input, and each part then returns what it has
  /// taken.
  /// @param discard  delete the partial file; otherwise it is kept for a resume
  void close(TimePoint now, bool discard);

 private:
  void change_size(TimePoint now, std::uint64_t size, bool is_confirmed);
  /// Sizes all per-chunk state for the current layout and creates the file.
  void start_empty();

  BlobState& blob_;
  ReaderSet& readers_;
  PeerSet& peers_;
  HeldClaims& held_;
  ChunkAssembler& assembler_;
  ChunkVerifier& verifier_;
  OriginRequests& requests_;
  HaveBatcher& haves_;
  SwarmOffers& offers_;
};

}  // namespace waggle::transfer
