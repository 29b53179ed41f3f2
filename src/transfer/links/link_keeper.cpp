// The status is updated ten times a second while the node downloads.
#include "transfer/links/link_keeper.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr Duration link_tick = std::chrono::milliseconds(100);
/// A client's pause between two files does not end its node's downloads.
constexpr Duration download_gap_max = std::chrono::seconds(1);

}  // namespace

void LinkKeeper::set_limit(std::uint64_t limit) {
  judge_.set_limit(limit);
  wake(read_at_);  // any past time makes it due
}

void LinkKeeper::heard(TimePoint now, const NodeId& from, const NodeStatus& status) {
  if (!node_.config().sends_status) return;
  const std::uint64_t before = board_.of(from).rate;
  if (status.rate > 0 && !status.is_slow && is_clearly_faster(before, status.rate))
    judge_.doubt_rate(now);
  board_.heard(from, status);
  if (status.rate != before) wake(now);
}

void LinkKeeper::received(TimePoint now, std::uint64_t bytes, bool has_waited) {
  if (!has_waited) test_.count_received(bytes);
  judge_.link_used(now);
  received_.add(now, bytes);
  received_bytes_ += bytes;
}

void LinkKeeper::sent(TimePoint now, std::uint64_t bytes) {
  test_.count_sent(bytes);
  judge_.link_used(now);
  sent_at_ = now;
}

bool LinkKeeper::is_sending(TimePoint now) const {
  return sent_at_ && now - *sent_at_ < download_gap_max;
}

void LinkKeeper::wake(TimePoint now) {
  if (node_.config().sends_status && !is_downloading_) update_at_ = now;
}

void LinkKeeper::update(TimePoint now, const NodeActivity& activity) {
  const auto flow = static_cast<std::uint64_t>(received_.at(now));
  if (!activity.fetches_for_others || !is_downloading_ ||
      !is_clearly_faster(judge_.rate(), std::max<std::uint64_t>(flow, 1)))
    fetching_since_ = now;
  if (now - fetching_since_ >= download_gap_max) judge_.fetches_at(now, flow);
  if (activity.reads_whole) {
    read_at_ = now;
    is_downloading_ = true;
  } else if (is_downloading_ && now - read_at_ >= download_gap_max) {
    is_downloading_ = false;
    judge_.downloads_ended(now);
  }
  // A reader of a few ranges would notice a test, and datagrams would be lost in its queues.
  const bool may_test = node_.config().sends_status && !node_.view().is_paused(now) &&
                        !activity.is_multicasting &&
                        (activity.reads_whole || !activity.reads_ranges);
  judge_.advance(now, may_test, is_downloading_);
  board_.publish(now, {judge_.rate(), judge_.is_slow()}, is_downloading_ || activity.reads_ranges);
  update_at_.reset();
  if (is_downloading_ || activity.reads_ranges || activity.is_multicasting)
    update_at_ = node_.shared_wake_up(now, link_tick);
}

}  // namespace waggle::transfer
