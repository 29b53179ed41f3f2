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

/// The exchange divides an origin's permits among its swarms by these figures, and answers with
/// set().
class ClaimDemand {
 public:
  ClaimDemand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
              const UpstreamStatus& upstream, const HeldClaims& held,
              const TransferProgress& progress, const ChunkSources& sources,
              const FetcherProbe& probe, const PeerBans& bans, const OriginLedger& origins,
              Claims& claims, const SwarmTuning::Extents& tuning);

  /// The extents that the swarm would start if it were granted them.
  [[nodiscard]] std::uint32_t appetite(TimePoint now) const;
  /// The extents that are waiting or less than half done.
  [[nodiscard]] std::uint32_t busy_extents() const;
  /// True if no byte of the blob is here, claimed or on its way.
  [[nodiscard]] bool has_nothing() const {
    return blob_.have().none() && held_.owned().empty() && !progress_.is_under_way();
  }
  /// The tag under which the swarm claims.
  [[nodiscard]] const SwarmTag& claims_tag() const { return held_.tag(); }
  /// The value of the last set().
  [[nodiscard]] std::uint32_t current() const { return demand_; }

  /// Sets the number of extents to ask for, and updates the WANT if anything in it has changed.
  void set(TimePoint now, std::uint32_t demand);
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

  std::uint32_t demand_ = 0;
  std::optional<WantState> sent_;
};

}  // namespace waggle::transfer
