// Decides whether this node fetches a blob that another node is already multicasting, by a short
// probe fetch whose data is not forwarded (group_trial.hpp).
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/group_trial.hpp"
#include "transfer/multicast/multicast_channel.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstdint>

namespace waggle::transfer {

class FetcherProbe {
 public:
  FetcherProbe(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
               const FetchTable& fetches, HeldClaims& held, const TransferProgress& progress,
               const MulticastChannel& multicast, OriginRequests& requests);

  /// True if this node should claim nothing: the blob comes by multicast, and it is not this node's
  /// turn to probe.
  [[nodiscard]] bool blocks_claims(TimePoint now) const {
    return multicast_.is_heard(now) && !fetches_.is_fetching() && !is_own_turn_;
  }
  /// The node is fetching the blob: it is heard, or it is this one.
  void note_fetcher(TimePoint now, const NodeId& node) { trial_.fetches(now, node); }
  void note_own_fetch(TimePoint now) { trial_.fetches(now, node_.id()); }
  /// Returns true if the chunk's bytes must not be forwarded: the probe is on, or it has just
  /// failed. A probe ends when its chunk is complete, at the latest.
  /// @param filled  bytes of the chunk that have arrived
  bool holds_back(TimePoint now, const SwarmFetch& fetch, ChunkIndex chunk, std::uint32_t filled);
  void tick(TimePoint now);

 private:
  /// If the probe added too little, cancels the claimed fetches and gives their claims back.
  void finish(TimePoint now);

  const LocalNode& node_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const FetchTable& fetches_;
  HeldClaims& held_;
  const TransferProgress& progress_;
  const MulticastChannel& multicast_;
  OriginRequests& requests_;

  GroupTrial trial_;
  bool is_own_turn_ = false;
  std::uint32_t probed_bytes_ = 0;
};

}  // namespace waggle::transfer
