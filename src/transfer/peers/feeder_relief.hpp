// Keeps requests away from a node that feeds the relay from an origin. Its uplink has room for one
// copy of each chunk, and sets the pace of all wanters.
#pragma once

#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/session/session_table.hpp"

namespace waggle::transfer {

/// Of several nodes that lack a chunk, the one with the lowest turn requests it for all.
[[nodiscard]] inline std::uint64_t request_turn(const NodeId& node, ChunkIndex chunk) {
  return mix_seed(node.prefix() + to_value(chunk));
}

class FeederRelief {
 public:
  /// All must outlive the object.
  FeederRelief(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
               const PeerSet& peers, const TransferProgress& progress, const RelayTimer& timer,
               SessionTable& sessions)
      : node_(node),
        blob_(blob),
        candidates_(candidates),
        peers_(peers),
        progress_(progress),
        timer_(timer),
        sessions_(sessions) {}

  /// That node has signed a chunk of this swarm that is being relayed.
  void note_signer(TimePoint now, const NodePublicKey& signer);
  /// True if the chunk should come from another peer. False while the download is stalled.
  [[nodiscard]] bool spares(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const;

 private:
  /// True if the peer is the first of a relay ahead to have the chunk.
  [[nodiscard]] bool is_first_ahead(const SwarmPeer& peer, ChunkIndex chunk) const;
  [[nodiscard]] bool feeds(TimePoint now, const SwarmPeer& peer) const;

  const LocalNode& node_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const TransferProgress& progress_;
  const RelayTimer& timer_;
  SessionTable& sessions_;
};

}  // namespace waggle::transfer
