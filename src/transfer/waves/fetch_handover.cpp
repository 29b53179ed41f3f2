// Only a slow node gives up requests that are running. A late one just begins none.
#include "transfer/waves/fetch_handover.hpp"
#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr Duration handover_time = std::chrono::seconds(1);

}  // namespace

void FetchHandover::update(TimePoint now) {
  is_deferring_ = false;
  const StatusBoard& board = candidates_.board();
  if (!board.own().is_slow && !candidates_.is_following()) return;
  // Another fetcher would have to start from the first byte, or wait for the quota.
  if (readers_.are_partial() || blob_.is_recovering() || blob_.is_proven() ||
      upstream_.lacks_ranges() || requests_.window().has_quota(now))
    return;
  bool has_faster = false, has_earlier = false;
  for (const auto& [node, candidate] : candidates_.all()) {
    const NodeStatus& other = board.of(node);
    if (candidate.holder || candidates_.partial().contains(node) ||
        candidates_.is_excluded(now, node) || !candidates_.is_in_reach(node) ||
        (board.has_waves() && !other.place))
      continue;
    has_faster =
        has_faster || (board.own().is_slow && is_clearly_faster(other.rate, board.own().rate));
    has_earlier = has_earlier || candidates_.order_of(node) == WaveOrder::earlier;
  }
  if (has_faster && !handed_over_at_ && !held_.to_fetch().empty()) {
    handed_over_at_ = now;
    requests_.cancel_if(now, [](const SwarmFetch& fetch) { return fetch.is_open(); });
    for (const auto& response : requests_.responses().open())
      requests_.responses().drop(response.fetch);
    held_.release_all(now);
  }
  // Further down a chain, an idle link only means that the first chunks are on their way.
  const bool is_behind_follower = std::ranges::any_of(
      candidates_.waves().predecessors(),
      [&](const NodeId& node) { return board.of(node).place.value_or(WavePlace()).ticket > 0; });
  const bool is_supplied =
      (is_behind_follower || keeper_.is_link_used(now)) &&
      (now - progress_.last() < 2 * handover_time || keeper_.is_link_full(now));
  // Two nodes cannot tell whose link is the slow one. That is left to the registrars' comparison.
  is_deferring_ = (has_faster || (has_earlier && board.others().size() > 1)) &&
                  (is_supplied || handed_over_at_ > now - handover_time);
}

}  // namespace waggle::transfer
