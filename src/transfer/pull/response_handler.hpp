// Handles what peers answer to this node's requests: payload, attestations, vouches, REJECT and
// BUSY, or silence.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/peers/peer_connector.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/midstate_list.hpp"

#include <optional>

namespace waggle::transfer {

class ResponseHandler {
 public:
  ResponseHandler(const LocalNode& node, const BlobState& blob, PeerSet& peers,
                  ChunkAssembler& assembler, TransferProgress& progress, MidstateList& list,
                  ChunkVerifier& verifier, PeerConnector& connector);

  /// A block of a chunk that was requested whole. Returns where its bytes belong, if anywhere.
  [[nodiscard]] std::optional<BlockBuffer> on_block(TimePoint now, SessionId session,
                                                    const BlockFrame& frame, Download& download);
  /// An attestation that precedes requested blocks. @pre it states the blob's size
  void on_crec(TimePoint now, SessionId session, const NodeId& node, const CrecMessage& message);
  void on_vouch(SessionId session, const VouchMessage& message);
  void on_reject(TimePoint now, SessionId session, const NodeId& node,
                 const RejectMessage& message);
  /// All open requests to the peer are void.
  void on_busy(TimePoint now, SessionId session, const NodeId& node, const BusyMessage& message);
  /// At a download's first deadline its chunk becomes free for other peers. At the second its late
  /// bytes are given up too.
  void expire(TimePoint now);

 private:
  [[nodiscard]] const SwarmTuning::Downloads& tuning() const { return node_.tuning().downloads; }

  const LocalNode& node_;
  const BlobState& blob_;
  PeerSet& peers_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  MidstateList& list_;
  ChunkVerifier& verifier_;
  PeerConnector& connector_;
};

}  // namespace waggle::transfer
