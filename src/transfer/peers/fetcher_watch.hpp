// Offers one swarm's fetcher to the node's FetcherJudge.
#pragma once

#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/fetcher_judge.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/precedence/downlink.hpp"
#include "transfer/relay/relay_timer.hpp"

namespace waggle::transfer {

class FetcherWatch {
 public:
  /// All must outlive the object.
  FetcherWatch(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
               const PeerSet& peers, const RelayTimer& timer, const Downlink& downlink,
               FetcherJudge& judge)
      : tuning_(node.tuning().judge),
        blob_(blob),
        candidates_(candidates),
        peers_(peers),
        timer_(timer),
        downlink_(downlink),
        judge_(judge) {}

  /// That node has fetched a chunk which is being relayed.
  void note_signer(const NodeId& signer, ChunkIndex chunk);
  /// Due while a reader of the whole blob waits.
  void tick(TimePoint now);
  /// The slow node that this swarm's WANT names, so that registrars give it no claims.
  [[nodiscard]] std::optional<NodeId> slow_node(TimePoint now) const;

 private:
  [[nodiscard]] const SwarmPeer* choose_wanter(TimePoint now) const;

  const SwarmTuning::Judge& tuning_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const RelayTimer& timer_;
  const Downlink& downlink_;
  FetcherJudge& judge_;

  NodeId fetcher_;
  ChunkIndex chunk_{};  ///< an early one of that fetcher, so the other wanters have it too
};

}  // namespace waggle::transfer
