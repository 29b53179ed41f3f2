// Only a slow node gives up requests that are running. A late one just begins none.
#include "transfer/waves/fetch_handover.hpp"

namespace waggle::transfer {
namespace {

constexpr Duration handover_time = std::chrono::seconds(1);

}  // namespace

void FetchHandover::update(TimePoint now) {
  if (blob_.uses_offers()) return;  // see FetchYield
  is_deferring_ = is_offering_ = false;
  const StatusBoard& board = candidates_.board();
  if (!board.own().is_slow && !candidates_.is_following()) return;
  // Another fetcher would have to start from the first byte, or wait for the quota.
  if (readers_.are_partial() || blob_.is_recovering() || blob_.is_proven() ||
      upstream_.lacks_ranges() || requests_.window().has_quota(now))
    return;
  bool has_faster = false, faster_fetches = false, faster_finished = false, earlier_fetches = false;
  for (const auto& [node, candidate] : candidates_.all()) {
    const NodeStatus& other = board.of(node);
    if (candidates_.is_excluded(now, node) || !candidates_.is_in_reach(node)) continue;
    const bool is_faster = board.own().is_slow && is_clearly_faster(other.rate, board.own().rate);
    faster_finished = faster_finished || (is_faster && candidate.holder && candidate.was_wanter);
    if (candidate.holder || candidates_.partial().contains(node) ||
        (board.has_waves() && !other.place))
      continue;
    has_faster = has_faster || is_faster;
    if (!other.is_fetching) continue;
    faster_fetches = faster_fetches || is_faster;
    earlier_fetches = earlier_fetches || candidates_.order_of(node) == WaveOrder::earlier;
  }
  if (has_faster && !offered_at_ && !held_.owned().empty()) {
    offered_at_ = now;
    held_.offer_all(now);
  }
  is_offering_ = offered_at_ > now - handover_time;
  // Statuses are 100 ms apart, so a short fetch may appear in none of them.
  const bool is_taken_over = faster_fetches || (offered_at_ && faster_finished);
  if (is_taken_over && !handed_over_at_ && !held_.to_fetch().empty()) {
    handed_over_at_ = now;
    requests_.cancel_if(now, [](const SwarmFetch& fetch) { return fetch.is_open(); });
    for (const auto& response : requests_.responses().open())
      requests_.responses().drop(response.fetch);
    held_.release_all(now);
  }
  const bool is_supplied = now - progress_.last() < 2 * handover_time || keeper_.is_link_full(now);
  // Two nodes cannot tell whose link is the slow one. That is left to the registrars' comparison.
  is_deferring_ = (faster_fetches || (earlier_fetches && board.others().size() > 1)) &&
                  (is_supplied || handed_over_at_ > now - handover_time);
}

}  // namespace waggle::transfer
