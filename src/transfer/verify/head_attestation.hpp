// The signed hash of a blob's first cell, with which readers on all nodes can start before the
// first chunk is complete. It travels with that cell.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <optional>

namespace waggle::transfer {

class HeadAttestation {
 public:
  HeadAttestation(const LocalNode& node, const BlobState& blob, const ArrivingChunks& arriving,
                  const ChunkVerifier& verifier, PeerBans& bans, OutputQueue& out)
      : node_(node),
        blob_(blob),
        arriving_(arriving),
        verifier_(verifier),
        bans_(bans),
        out_(out) {}

  /// Signs the hash of a head that this node has fetched, unless none is needed.
  void sign(const ChunkHash& hash);
  void on_head(TimePoint now, const NodeId& sender, const HeadMessage& message);
  /// Does nothing without an attestation.
  void send(SessionId session) const;
  /// Emits HeadReady, once, when both the attestation and the bytes are here.
  void release_to_readers();
  void reset();

 private:
  [[nodiscard]] CrecSubject subject() const;

  const LocalNode& node_;
  const BlobState& blob_;
  const ArrivingChunks& arriving_;
  const ChunkVerifier& verifier_;
  PeerBans& bans_;
  OutputQueue& out_;

  std::optional<Crec> signed_;
  bool is_released_ = false;
};

}  // namespace waggle::transfer
