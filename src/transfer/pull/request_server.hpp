// Serves blocks and midstate lists from a swarm's blob, complete or not, to its peers.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/blob_prover.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/peer_bans.hpp"

namespace waggle::transfer {

class RequestServer {
 public:
  RequestServer(const LocalNode& node, const BlobState& blob, PeerSet& peers,
                const MidstateList& list, const BlobProver& prover, ChunkVerifier& verifier,
                OutputQueue& out);

  void on_request(TimePoint now, SessionId session, const NodeId& node,
                  const RequestMessage& message);
  /// Without a list the peer is rejected, and gets the list as soon as this node adopts one.
  void on_get_midstates(SessionId session, const NodeId& node);

 private:
  const LocalNode& node_;
  const BlobState& blob_;
  PeerSet& peers_;
  const MidstateList& list_;
  const BlobProver& prover_;
  ChunkVerifier& verifier_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
