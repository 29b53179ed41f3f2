// How many extents one swarm would fetch, and the WANT that tells its registrars so.
#pragma once

#include "base/time.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/multicast/fetcher_probe.hpp"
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
#include <optional>

namespace waggle::transfer {

class ClaimDemand {
 public:
  ClaimDemand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
              const UpstreamStatus& upstream, const HeldClaims& held,
              const TransferProgress& progress, const ChunkSources& sources,
              const FetcherProbe& probe, const PeerBans& bans, const OriginLedger& origins,
              Claims& claims, const SwarmTuning::Extents& tuning);

  /// How many of `most` extents the swarm would take if it were granted them.
  [[nodiscard]] std::uint32_t appetite(TimePoint now, std::uint32_t most) const;

  /// Asks for so many extents, and updates the WANT if anything in it has changed.
  void update(TimePoint now, std::uint32_t extents);
  /// A grant has used up a part of the demand, so the next update() states it again.
  void note_grant() { is_stale_ = true; }
  /// Withdraws the WANT, if one was sent. See Claims::unwant.
  void withdraw(TimePoint now, bool completed);

 private:
  const BlobState& blob_;
  const ReaderSet& readers_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  const HeldClaims& held_;
  const TransferProgress& progress_;
  const ChunkSources& sources_;
  const FetcherProbe& probe_;
  const PeerBans& bans_;
  const OriginLedger& origins_;
  Claims& claims_;
  const SwarmTuning::Extents& tuning_;

  bool is_stale_ = false;
  std::optional<WantState> sent_;
};

}  // namespace waggle::transfer
