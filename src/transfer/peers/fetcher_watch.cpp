// Only the first few wanters by id hold trials, because each takes a part of the fetcher's uplink.
#include "transfer/peers/fetcher_watch.hpp"
#include <algorithm>
#include <tuple>

namespace waggle::transfer {

void FetcherWatch::note_signer(const NodeId& signer, ChunkIndex chunk) {
  if (signer == fetcher_ || !blob_.contains(chunk) ||
      blob_.layout().chunk_size(chunk) < limits::chunk_bytes_min)
    return;
  fetcher_ = signer;
  chunk_ = chunk;
}

// A wanter in the fetcher's zone is reached over the same uplinks, which may be the limit.
const SwarmPeer* FetcherWatch::choose_wanter(TimePoint now) const {
  const auto salt = static_cast<std::uint64_t>(now.time_since_epoch().count());
  const auto rank = [&](const SwarmPeer& peer) {
    return std::tuple(candidates_.zone_of(peer.node) != candidates_.zone_of(fetcher_),
                      !candidates_.is_far(peer.node), mix_seed(peer.node.prefix() ^ salt));
  };
  const SwarmPeer* best = nullptr;
  for (const auto& [node, peer] : peers_.all()) {
    if (node == fetcher_ || !peer.counted || !peer.is_in_reach ||
        candidates_.is_slow(hop_name(node)) || candidates_.partial().contains(node))
      continue;
    if (best == nullptr || rank(peer) < rank(*best)) best = &peer;
  }
  return best;
}

void FetcherWatch::tick(TimePoint now) {
  if (!timer_.saw_stripe_within(now, tuning_.sample_time)) return;
  judge_.tick(now, downlink_.received_bytes());
  const SwarmPeer* fetcher = peers_.find(fetcher_);
  if (fetcher == nullptr || !fetcher->counted || fetcher->all || !blob_.has(chunk_) ||
      candidates_.row().rank() >= tuning_.judges_max || !judge_.wants_trial(now, fetcher_))
    return;
  const std::size_t rank = candidates_.row().rank();
  const bool follows_fetcher =
      std::ranges::binary_search(candidates_.row().others().first(rank), fetcher_);
  if (!judge_.take_turn(now, follows_fetcher ? rank - 1 : rank)) return;
  if (const SwarmPeer* wanter = choose_wanter(now))
    judge_.begin(now, downlink_.received_bytes(),
                 {fetcher_, fetcher->session, wanter->session, blob_.tag(), chunk_});
}

// A WANT has room for one name.
std::optional<NodeId> FetcherWatch::slow_node(TimePoint now) const {
  const auto slow_fetcher =
      judge_.latest_slow(now, [this](const NodeId& node) { return node == fetcher_; });
  return slow_fetcher ? slow_fetcher : judge_.latest_slow(now, [](const NodeId&) { return true; });
}

}  // namespace waggle::transfer
