// Drives the running proof of one blob's digest, and shares its midstates between peers.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/running_proof.hpp"
#include "transfer/verify/tainted.hpp"

#include <cstddef>
#include <optional>
#include <span>

namespace waggle::transfer {

/// The wanters of a blob stand in a common order. Each follows the first of its peers that precedes
/// it, so the first of all hashes chunk after chunk and the others hash many chunks at once from
/// the midstates that it reports (running_proof.hpp).
class BlobProver {
 public:
  BlobProver(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
             PeerSet& peers, const MidstateList& list, TaintedDigests& tainted, OutputQueue& out);

  [[nodiscard]] const RunningProof& running() const { return running_; }
  /// When to go on without the leader's midstates.
  [[nodiscard]] std::optional<TimePoint> deadline() const;

  /// Starts the proof anew for the current layout.
  void reset();
  /// The chunk was verified as this link, so it needs no second hashing.
  void add_link(ChunkIndex chunk, const LinkProof& link) { running_.add_link(chunk, link); }
  /// The states of an adopted list let chunks be hashed in parallel.
  void use_list(std::span<const Midstate> states) { running_.tell(ChunkIndex{0}, states); }
  /// A chunk was stored. With the last one a different timeout starts: see deadline().
  void chunk_stored();
  /// Starts the next hashing job, if there is one, and returns the verdict so far.
  RunningProof::Verdict advance(TimePoint now);
  /// The driver's answer for one chunk of a job. After the last, the followers hear of it.
  void hashed(ChunkIndex chunk, std::optional<Midstate> end, std::optional<Digest> digest);
  /// Records that wrong bytes may have been given to readers.
  void taint(TimePoint now, Taint reason);
  /// Follows the first peer in the blob's order that precedes this node and is not slow.
  void choose_leader(TimePoint now);
  void on_follow(SessionId session, const NodeId& node, const FollowMessage& message);
  /// Returns true if the states came from the leader and were taken.
  bool on_reached(SessionId session, const NodeId& node, const ReachedMessage& message);

 private:
  [[nodiscard]] bool may_follow(TimePoint now) const;
  /// nullptr if there is none or its session has ended.
  [[nodiscard]] const SwarmPeer* leader() const;
  /// Sends a follower the states that it lacks, if they are at least `least`.
  void report(const SwarmPeer& peer, std::size_t least);
  [[nodiscard]] const SwarmTuning::Prover& tuning() const { return node_.tuning().prover; }

  const LocalNode& node_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  PeerSet& peers_;
  const MidstateList& list_;
  TaintedDigests& tainted_;
  OutputQueue& out_;

  RunningProof running_;
  std::optional<NodeId> leader_;
  std::optional<TimePoint>
      awaiting_states_since_;  ///< chunks are here that the leader has not reported
  bool is_leader_silent_ = false;
};

}  // namespace waggle::transfer
