// All nodes see the same statuses, so they agree on the chain without further messages.
#include "transfer/waves/wave_plan.hpp"
#include <algorithm>

namespace waggle::transfer {

void WavePlan::reset(bool spans_zones) {
  heeds_places_ = !spans_zones || board_.own().is_slow;
  is_following_ = false;
  predecessors_.clear();
}

WaveOrder WavePlan::add(const NodeId& node, bool is_holder) {
  const NodeStatus& status = board_.of(node);
  const WaveOrder order = heeds_places_ ? board_.order(status) : board_.order_by_rate(status);
  if (is_holder ? is_reserved(status) : order == WaveOrder::earlier) is_following_ = true;
  if (is_holder || order != WaveOrder::earlier || !status.place) return order;
  const auto is_before = [&](const NodeId& known) {
    const NodeStatus& other = board_.of(known);
    return other.is_slow == status.is_slow ? is_ahead(other.place, status.place) : status.is_slow;
  };
  predecessors_.insert(std::ranges::find_if(predecessors_, is_before), node);
  if (predecessors_.size() > 2) predecessors_.pop_back();
  return order;
}

bool WavePlan::is_reserved(const NodeStatus& status) const {
  if (!status.feeds) return false;
  const WaveOrder by_rate = board_.order_by_rate(status);
  return by_rate == WaveOrder::earlier || (by_rate == WaveOrder::same && heeds_places_ &&
                                           is_ahead(status.feeds, board_.own().place));
}

// A wanter before the predecessor has a follower, even before its status shows a full uplink.
SupplierRank WavePlan::rank(const NodeId& node, bool is_holder, bool is_far) const {
  const NodeStatus& status = board_.of(node);
  const NodeStatus& last = board_.of(predecessors_.empty() ? node : predecessors_.front());
  const bool has_follower =
      !is_holder && status.is_slow == last.is_slow && is_ahead(status.place, last.place);
  const bool is_free = !has_follower && !is_reserved(status);
  const auto place = is_free || status.is_fetching ? std::nullopt : status.place;
  return {board_.order_by_rate(status) != WaveOrder::later, !is_far && (is_free || place), is_free,
          place};
}

}  // namespace waggle::transfer
