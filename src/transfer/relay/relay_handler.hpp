// Handles the control messages that travel down relay chains: RELAY and relayed CRECs.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/fetcher_probe.hpp"
#include "transfer/multicast/multicast_receiver.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/relay/relay_forwarder.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/verify/chunk_verifier.hpp"

namespace waggle::transfer {

class RelayHandler {
 public:
  RelayHandler(const BlobState& blob, CandidateSet& candidates, FetchTable& fetches,
               RelayTable& relays, ChunkVerifier& verifier, RelayTimer& timer,
               RelayTopology& topology, RelayForwarder& forwarder,
               MulticastReceiver& multicast_receiver, FetcherProbe& probe);

  /// A stripe is announced. @pre the sender is not banned
  void on_relay(TimePoint now, SessionId session, const NodeId& node, const RelayMessage& message);
  /// Forwards a relayed attestation and applies it to its chunk. Returns true if repairs are due.
  /// @param sender  zero if it came by multicast
  /// @pre message.next is set, and the message states the blob's size
  bool on_crec(TimePoint now, const NodeId& sender, const CrecMessage& message);

 private:
  const BlobState& blob_;
  CandidateSet& candidates_;
  FetchTable& fetches_;
  RelayTable& relays_;
  ChunkVerifier& verifier_;
  RelayTimer& timer_;
  RelayTopology& topology_;
  RelayForwarder& forwarder_;
  MulticastReceiver& multicast_receiver_;
  FetcherProbe& probe_;
};

}  // namespace waggle::transfer
