// Handles what peers answer to this node's requests: payload, attestations, vouches, REJECT and
// BUSY, or silence.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_connector.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_requests.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/stripe_receiver.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <optional>

namespace waggle::transfer {

class ResponseHandler {
 public:
  ResponseHandler(const LocalNode& node, const BlobState& blob, PendingWork& work, PeerSet& peers,
                  ChunkAssembler& assembler, TransferProgress& progress, RelayTable& relays,
                  MidstateList& list, ChunkVerifier& verifier, StripeReceiver& stripes,
                  BlockRequests& blocks, PeerConnector& connector, const PeerBans& bans,
                  OutputQueue& out);

  /// See Exchange::block_received.
  [[nodiscard]] std::optional<BlockBuffer> on_frame(TimePoint now, SessionId session,
                                                    const BlockFrame& frame);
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
  /// A block of a chunk that was requested whole.
  std::optional<BlockBuffer> on_block(TimePoint now, SessionId session, const BlockFrame& frame,
                                      Download& download);
  void mark_unprovable(SessionId session, const NodeId& node, ChunkIndex chunk);

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  PeerSet& peers_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  RelayTable& relays_;
  MidstateList& list_;
  ChunkVerifier& verifier_;
  StripeReceiver& stripes_;
  BlockRequests& blocks_;
  PeerConnector& connector_;
  const PeerBans& bans_;
  OutputQueue& out_;
  const SwarmTuning::Downloads& tuning_;
};

}  // namespace waggle::transfer
