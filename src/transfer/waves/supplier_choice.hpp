// Chooses which holders and nodes of earlier waves one swarm draws on. Reasons:
// docs/design/waves.md.
#pragma once

#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/waves/wave_keeper.hpp"

namespace waggle::transfer {

/// An uplink has room for one copy. A peer that feeds an earlier wave is therefore *spared* while
/// there is a better supplier: an idle one, or one that is less far ahead.
class SupplierChoice {
 public:
  /// All must outlive the object.
  SupplierChoice(const BlobState& blob, CandidateSet& candidates, PeerSet& peers,
                 const TransferProgress& progress, WaveKeeper& keeper)
      : blob_(blob), candidates_(candidates), peers_(peers), progress_(progress), keeper_(keeper) {}

  /// Sets the role of each peer. Due when peers or statuses have changed, and at each tick.
  void update(TimePoint now);
  /// Names this provisional swarm if it is behind a peer.
  void report_pulled_segment(NodeActivity& activity) const;
  /// Adds how far this swarm is behind the wave ahead.
  void report_lag(NodeActivity& activity) const;

 private:
  /// Empty for a peer that is no supplier.
  [[nodiscard]] std::optional<SupplierRank> rank_of(const SwarmPeer& peer) const;
  /// Of all suppliers, or of those that are worse than `above`.
  [[nodiscard]] std::optional<SupplierRank> best_rank(
      const std::optional<SupplierRank>& above) const;
  /// The most chunks that a supplier of at least this rank has.
  [[nodiscard]] std::size_t chunks_of(const SupplierRank& least) const;
  [[nodiscard]] bool awaits_news(TimePoint now) const;
  /// The worst rank that may be asked; empty: any.
  [[nodiscard]] std::optional<SupplierRank> choose(TimePoint now);

  const BlobState& blob_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  const TransferProgress& progress_;
  WaveKeeper& keeper_;
  TimePoint supplied_at_ = blob_.began();
  TimePoint passes_until_{};  ///< the second best suppliers are asked too
  std::size_t offered_chunks_ = 0;
};

}  // namespace waggle::transfer
