// ClaimDemand: how many extents one swarm would fetch, and the WANT that tells its registrars so.
#include "transfer/origin/claim_demand.hpp"

#include "base/limits.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>

namespace waggle::transfer {

ClaimDemand::ClaimDemand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
                         const UpstreamStatus& upstream, HeldClaims& held,
                         const TransferProgress& progress, const ChunkSources& sources,
                         const PeerBans& bans, const OriginLedger& origins, const ClusterView& view,
                         const SwarmTuning::Extents& tuning)
    : blob_(blob),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      progress_(progress),
      sources_(sources),
      bans_(bans),
      origins_(origins),
      view_(view),
      tuning_(tuning) {}

std::uint32_t ClaimDemand::appetite(TimePoint now, std::uint32_t most) const {
  most = std::min(most, tuning_.appetite_max);
  if (most == 0) return 0;
  if (blob_.is_ended() || blob_.is_proven() || readers_.empty() || !upstream_.is_usable(now))
    return 0;
  if (sources_.do_holders_serve(now) && !blob_.trusts_only_own_fetches()) return 0;
  if (blob_.is_recovering()) return held_.owns_whole() || !fetches_.empty() ? 0 : 1;
  if (!blob_.size()) return fetches_.empty() ? 1 : 0;
  // Some node streams the whole blob. A second stream pays only when the first has dried up.
  if (upstream_.lacks_ranges()) {
    const bool has_own_failed =
        upstream_.failures() > 0 && progress_.last_from_peer() < progress_.last();
    const bool has_dried_up = now - progress_.last() >= readers_.patience();
    return fetches_.empty() && (has_own_failed || has_dried_up || sources_.are_holders_slow()) ? 1
                                                                                               : 0;
  }
  if (!blob_.is_file_open() || readers_.are_sparse()) return 0;
  std::uint32_t missing = 0;
  for (auto extent = held_.next_missing(); extent && missing < most;
       extent = held_.next_missing(to_value(*extent) + 1))
    ++missing;
  return missing;
}

void ClaimDemand::update(TimePoint now, std::uint32_t extents) {
  if (blob_.is_ended() || blob_.is_committed() || is_transient(blob_.key())) return;
  // A WANT that was sent stays current without readers too, while the swarm lingers or the blob is
  // being committed. Otherwise the next node would fetch again what is here.
  if (!held_.has_want() && readers_.empty() && held_.owned().empty()) return;
  // A sender of offers expects its takers to pass cells on, so they must learn of each other.
  const bool is_small = blob_.layout().chunk_count() == 1 && !blob_.may_offer();
  if (!held_.has_want() && is_small && sources_.do_holders_serve(now))
    return;  // one request to a holder does it
  // This node would decline the grant, but learns from it that no other node is fetching.
  if (upstream_.has_given_up() && held_.awaits_grant()) extents = 1;
  const bool is_finished_segment = blob_.is_provisional() && blob_.is_received();
  // Older releases push a blob to all that want the whole of it.
  const bool is_partial =
      readers_.are_partial() || is_finished_segment || view_.has_relay_members();
  WantState state{.upstream_bytes = origins_.bytes(blob_.server()),
                  .demand = extents,
                  .holders_failed = sources_.have_holders_failed(now),
                  .logged_in = upstream_.is_logged_in(),
                  .is_partial = is_partial};
  if (!blob_.is_recovering()) {  // without a size there is only one claim, for the whole blob
    state.size = blob_.size();
    state.extents_done = blob_.extents_done();
  }
  if (const auto banned = bans_.latest(now)) state.banned = short_name(*banned);
  held_.want(now, state);
}

}  // namespace waggle::transfer
