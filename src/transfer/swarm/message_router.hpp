// Passes each session message of one swarm to the part that handles it, and takes the blob's size
// from messages that state it.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_channel.hpp"
#include "transfer/peers/peer_connector.hpp"
#include "transfer/peers/peer_tracker.hpp"
#include "transfer/pull/request_server.hpp"
#include "transfer/pull/response_handler.hpp"
#include "transfer/relay/relay_handler.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/swarm/blob_lifecycle.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/verify/blob_prover.hpp"
#include "transfer/verify/mismatch_handler.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/verify/proof_supervisor.hpp"

namespace waggle::transfer {

class MessageRouter {
 public:
  MessageRouter(const BlobState& blob, BlobProver& prover, MulticastChannel& multicast,
                PeerConnector& connector, PeerTracker& tracker, ResponseHandler& responses,
                RequestServer& server, RelayHandler& relay_handler, MismatchHandler& mismatches,
                BlobLifecycle& lifecycle, ProofSupervisor& proofs, const PeerBans& bans);

  /// Ignores CANCEL and HEAR, which concern the session and not a swarm.
  void dispatch(TimePoint now, SessionId session, const NodeId& node,
                const SessionMessage& message);

 private:
  void count_peer(TimePoint now, const NodeId& node, SwarmPeer* peer);
  void on_crec(TimePoint now, SessionId session, const NodeId& node, const CrecMessage& message);

  const BlobState& blob_;
  BlobProver& prover_;
  MulticastChannel& multicast_;
  PeerConnector& connector_;
  PeerTracker& tracker_;
  ResponseHandler& responses_;
  RequestServer& server_;
  RelayHandler& relay_handler_;
  MismatchHandler& mismatches_;
  BlobLifecycle& lifecycle_;
  ProofSupervisor& proofs_;
  const PeerBans& bans_;
};

}  // namespace waggle::transfer
