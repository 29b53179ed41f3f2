// How many extents one swarm would fetch, and the WANT that tells its registrars so.
#pragma once

#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <cstdint>

namespace waggle::transfer {

class ClaimDemand {
 public:
  ClaimDemand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
              const UpstreamStatus& upstream, HeldClaims& held, const TransferProgress& progress,
              const ChunkSources& sources, const PeerBans& bans, const OriginLedger& origins,
              const ClusterView& view, const SwarmTuning::Extents& tuning);

  /// How many of `most` extents the swarm would take if it were granted them.
  [[nodiscard]] std::uint32_t appetite(TimePoint now, std::uint32_t most) const;

  /// Asks for so many extents, and updates the WANT if anything in it has changed.
  void update(TimePoint now, std::uint32_t extents);

 private:
  const BlobState& blob_;
  const ReaderSet& readers_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  const TransferProgress& progress_;
  const ChunkSources& sources_;
  const PeerBans& bans_;
  const OriginLedger& origins_;
  const ClusterView& view_;
  const SwarmTuning::Extents& tuning_;
};

}  // namespace waggle::transfer
