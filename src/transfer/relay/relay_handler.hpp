// Handles the control messages that travel down relay chains: RELAY, relayed CRECs and HEAD.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/fetcher_probe.hpp"
#include "transfer/multicast/multicast_receiver.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/relay/head_attestation.hpp"
#include "transfer/relay/relay_forwarder.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/peer_bans.hpp"

namespace waggle::transfer {

class RelayHandler {
 public:
  RelayHandler(const BlobState& blob, CandidateSet& candidates, FetchTable& fetches,
               RelayTable& relays, ChunkVerifier& verifier, RelayTimer& timer,
               RelayTopology& topology, HeadAttestation& head, RelayForwarder& forwarder,
               MulticastReceiver& multicast_receiver, RepairScheduler& repairs, FetcherProbe& probe,
               const PeerBans& bans, OutputQueue& out);

  /// A stripe is announced. @pre the sender is not banned
  void on_relay(TimePoint now, SessionId session, const NodeId& node, const RelayMessage& message);
  /// Forwards a relayed attestation and applies it to its chunk.
  /// @param sender  zero if it came by multicast
  /// @pre message.next is set, and the message states the blob's size
  void on_crec(TimePoint now, const NodeId& sender, const CrecMessage& message);
  /// See HeadAttestation::is_wanted.
  [[nodiscard]] bool wants_head(TimePoint now, const NodeId& sender,
                                const HeadMessage& message) const {
    return head_.is_wanted(now, sender, message);
  }
  /// @pre wants_head()
  void on_head(TimePoint now, const NodeId& sender, const HeadMessage& message);

 private:
  const BlobState& blob_;
  CandidateSet& candidates_;
  FetchTable& fetches_;
  RelayTable& relays_;
  ChunkVerifier& verifier_;
  RelayTimer& timer_;
  RelayTopology& topology_;
  HeadAttestation& head_;
  RelayForwarder& forwarder_;
  MulticastReceiver& multicast_receiver_;
  RepairScheduler& repairs_;
  FetcherProbe& probe_;
  const PeerBans& bans_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
