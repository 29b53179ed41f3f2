// Chooses which candidates become peers, opens the swarm on their sessions, and drops peers.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/midstate_list.hpp"

#include <vector>

namespace waggle::transfer {

class PeerConnector {
 public:
  PeerConnector(const LocalNode& node, const BlobState& blob, PendingWork& work,
                CandidateSet& candidates, PeerSet& peers, ChunkAssembler& assembler,
                MidstateList& list, OutputQueue& out);

  /// True, once, if something has changed and some candidates are not peers.
  [[nodiscard]] bool take_fill_due() {
    return work_.take_peers_wanted() && peers_.all().size() < candidates_.all().size();
  }
  /// Connects to more candidates if there is room.
  void fill(TimePoint now);
  /// Drops peers that do not answer a dial or an OPEN.
  void drop_silent(TimePoint now);
  /// Answers an OPEN with this node's STATE and returns the peer, which is added if it is new.
  /// Returns nullptr if there is no room for it.
  const SwarmPeer* on_open(TimePoint now, SessionId session, const NodeId& node,
                           const OpenMessage& message);
  void session_opened(TimePoint now, SessionId session, const NodeId& node);
  /// @param needs_peers  the swarm goes on if the node has a second session
  void session_closed(TimePoint now, SessionId session, const NodeId& node, bool needs_peers);
  void dial_failed(TimePoint now, const NodeId& node);
  /// The peer rejected the whole swarm.
  void rejected(TimePoint now, const NodeId& node, RejectReason reason);
  /// The peer sent CLOSE.
  void closed(TimePoint now, SessionId session, const NodeId& node);
  /// A banned peer is asked for nothing, and another takes its place. Unless it is refused it is
  /// still served, because it would otherwise take one more copy from the origin.
  void banned(TimePoint now, const NodeId& node);
  void member_gone(const NodeId& node);
  /// Drops the peer and does not connect to it for a while.
  void suspend(TimePoint now, const NodeId& node);

 private:
  [[nodiscard]] bool is_eligible(TimePoint now, const NodeId& node,
                                 const PeerCandidate& candidate) const;
  void connect(TimePoint now, const NodeId& node);
  void send_open(TimePoint now, const SwarmPeer& peer, SessionId session);
  void drop(const NodeId& node, bool send_close);
  void stop_requesting(const SwarmPeer& peer);
  [[nodiscard]] const SwarmTuning::Peers& tuning() const { return node_.tuning().peers; }

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  ChunkAssembler& assembler_;
  MidstateList& list_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
