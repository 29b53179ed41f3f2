// ClaimDemand: how many extents one swarm would fetch, and the WANT that tells its registrars so.
#include "transfer/origin/claim_demand.hpp"

#include "base/limits.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

ClaimDemand::ClaimDemand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
                         const UpstreamStatus& upstream, const HeldClaims& held,
                         const TransferProgress& progress, const ChunkSources& sources,
                         const FetcherProbe& probe, const PeerBans& bans,
                         const OriginLedger& origins, Claims& claims,
                         const SwarmTuning::Extents& tuning)
    : blob_(blob),
      readers_(readers),
      fetches_(fetches),
      upstream_(upstream),
      held_(held),
      progress_(progress),
      sources_(sources),
      probe_(probe),
      bans_(bans),
      origins_(origins),
      claims_(claims),
      tuning_(tuning) {}

std::uint32_t ClaimDemand::appetite(TimePoint now, std::uint32_t most) const {
  most = std::min(most, tuning_.appetite_max);
  if (most == 0) return 0;
  if (blob_.is_ended() || blob_.is_proven() || readers_.empty() || !upstream_.is_usable(now))
    return 0;
  if (sources_.do_holders_serve(now) && !blob_.trusts_only_own_fetches()) return 0;
  if (probe_.blocks_claims(now)) return 0;
  if (blob_.is_recovering()) return held_.owns_whole() || !fetches_.empty() ? 0 : 1;
  if (!blob_.size()) return fetches_.empty() ? 1 : 0;
  // Some node streams the whole blob. A second stream pays only when the first has dried up.
  if (upstream_.lacks_ranges())
    return fetches_.empty() && now - progress_.last() >= readers_.patience() ? 1 : 0;
  if (!blob_.is_file_open()) return 0;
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
  if (!sent_ && readers_.empty() && held_.owned().empty()) return;
  const bool is_small = blob_.layout().chunk_count() == 1;
  if (!sent_ && is_small && sources_.do_holders_serve(now))
    return;  // one request to a holder does it
  WantState state{.upstream_bytes = origins_.bytes(blob_.server()),
                  .demand = extents,
                  .holders_failed = sources_.have_holders_failed(now),
                  .logged_in = upstream_.is_logged_in()};
  if (!blob_.is_recovering()) {  // without a size there is only one claim, for the whole blob
    state.size = blob_.size();
    state.extents_done = blob_.extents_done();
  }
  if (const auto banned = bans_.latest(now)) state.banned = hop_name(*banned);
  const bool is_unchanged =
      sent_ && state.size == sent_->size && state.extents_done == sent_->extents_done &&
      state.demand == sent_->demand && state.holders_failed == sent_->holders_failed &&
      state.banned == sent_->banned &&
      state.upstream_bytes / limits::extent_bytes == sent_->upstream_bytes / limits::extent_bytes;
  if (!std::exchange(is_stale_, false) && is_unchanged) return;
  sent_ = state;
  claims_.want(now, held_.key(), state);
}

void ClaimDemand::withdraw(TimePoint now, bool completed) {
  if (sent_) claims_.unwant(now, held_.tag(), completed);
  sent_.reset();
}

}  // namespace waggle::transfer
