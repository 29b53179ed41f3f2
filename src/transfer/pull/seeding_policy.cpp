// SeedingPolicy: decides whether a blob is striped from scarce seeders, and whether this node is
// one of those that ask them.
#include "transfer/pull/seeding_policy.hpp"

#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {

SeedingPolicy::SeedingPolicy(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                             CandidateSet& candidates, const PeerSet& peers,
                             const ChunkVerifier& verifier, const RelayTimer& timer)
    : node_(node),
      blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      verifier_(verifier),
      timer_(timer) {}

bool SeedingPolicy::is_striped() {
  if (!blob_.may_relay() || (verifier_.is_cold_pull() && !readers_.are_slicing())) return false;
  candidates_.refresh_row();
  return !candidates_.is_wave_ending() &&
         candidates_.wanters_outnumber_holders(peers_.availability().complete());
}

std::size_t SeedingPolicy::taker_count() const {
  const std::size_t all = candidates_.own_group().takers;
  return node_.is_cluster_large() ? std::min(all, limits::share_takers_max) : all;
}

bool SeedingPolicy::can_all_take_chunks() const {
  std::size_t takers = 1;
  const std::size_t takers_max = taker_count();
  for (const NodeId& node : candidates_.row().others()) {
    if (!candidates_.is_in_own_group(node)) continue;
    if (++takers > takers_max && !candidates_.has_zones()) break;
    if (!node_.view().takes_whole_chunks(node)) return false;
  }
  return true;
}

bool SeedingPolicy::spares_holders(TimePoint now) {
  if (!node_.is_cluster_large() || !candidates_.has_holders() || !blob_.may_relay()) return false;
  if (blob_.layout().chunk_count() == 1 || readers_.has_lazy()) return false;
  const bool is_early = now - blob_.began() < tuning().takers_known_after;
  if (!candidates_.has_news()) return is_early;
  if (!is_striped()) return false;
  return is_early || (rank() >= taker_count() && !is_quiet(now));
}

bool SeedingPolicy::leaves_to_others(TimePoint now, const SwarmPeer& holder) {
  return candidates_.is_far(holder.node) && is_striped() && !takes_share() && !is_quiet(now);
}

bool SeedingPolicy::is_quiet(TimePoint now) {
  // The takers may be busy with their shares of other blobs.
  if (!watching_since_ || timer_.is_link_shared()) watching_since_ = now;
  const auto& last_stripe = timer_.last_stripe();
  return last_stripe ? now - std::max(*last_stripe, *watching_since_) >= tuning().silence_max
                     : now - *watching_since_ >= tuning().first_silence_max;
}

}  // namespace waggle::transfer
