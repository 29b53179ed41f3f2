// Chooses which candidates become peers, opens the swarm on their sessions, and drops or replaces
// peers.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_requests.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <vector>

namespace waggle::transfer {

class PeerConnector {
 public:
  PeerConnector(const LocalNode& node, const BlobState& blob, PendingWork& work,
                CandidateSet& candidates, PeerSet& peers, FetchTable& fetches,
                ChunkAssembler& assembler, MidstateList& list, SeedingPolicy& seeding,
                BlockRequests& blocks, const PeerBans& bans, OutputQueue& out, Prng& prng);

  /// Connects to more candidates if there is room and something has changed.
  void fill(TimePoint now);
  /// Drops peers that do not answer a dial or an OPEN, and periodically the slowest of a full set.
  void replace_worst(TimePoint now);
  /// The peer that sent OPEN on this session; added if it is new. nullptr if there is no room.
  SwarmPeer* accept(TimePoint now, SessionId session, const NodeId& node);
  void session_opened(TimePoint now, SessionId session, const NodeId& node);
  /// @param is_candidate  the node was one when the session ended
  /// @param needs_peers  the swarm goes on if the node has a second session
  void session_closed(TimePoint now, SessionId session, const NodeId& node, bool is_candidate,
                      bool needs_peers);
  void dial_failed(TimePoint now, const NodeId& node);
  /// The peer rejected the whole swarm.
  void rejected(TimePoint now, const NodeId& node, RejectReason reason);
  /// The peer sent CLOSE.
  void closed(TimePoint now, SessionId session, const NodeId& node);
  /// A banned peer is asked for nothing, and another takes its place. Unless it is refused it is
  /// still served, because it would otherwise take one more copy from the origin.
  void banned(TimePoint now, const NodeId& node);
  void member_gone(TimePoint now, const NodeId& node);
  /// Drops the peer and does not connect to it for a while.
  void suspend(TimePoint now, const NodeId& node);

 private:
  [[nodiscard]] bool is_eligible(TimePoint now, const NodeId& node,
                                 const PeerCandidate& candidate) const;
  void put_neighbours_first(std::vector<NodeId>& wanters);
  void mix_zones(std::vector<NodeId>& nodes) const;
  void connect(TimePoint now, const NodeId& node);
  void send_open(TimePoint now, SwarmPeer& peer, SessionId session);
  void drop(TimePoint now, const NodeId& node, bool send_close);
  void stop_requesting(SwarmPeer& peer);

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  FetchTable& fetches_;
  ChunkAssembler& assembler_;
  MidstateList& list_;
  SeedingPolicy& seeding_;
  BlockRequests& blocks_;
  const PeerBans& bans_;
  OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Peers& tuning_;

  TimePoint replace_at_;
};

}  // namespace waggle::transfer
