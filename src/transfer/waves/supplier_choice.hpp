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
                 const TransferProgress& progress, const WaveKeeper& keeper)
      : blob_(blob), candidates_(candidates), peers_(peers), progress_(progress), keeper_(keeper) {}

  /// Sets the role of each peer. Due when peers or statuses have changed, and at each tick.
  void update(TimePoint now);
  /// Adds how far this swarm is behind the wave ahead.
  void report_lag(NodeActivity& activity) const;

 private:
  const BlobState& blob_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  const TransferProgress& progress_;
  const WaveKeeper& keeper_;
};

}  // namespace waggle::transfer
