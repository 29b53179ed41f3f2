// The status is updated ten times a second while the node downloads or sends.
#include "transfer/waves/wave_keeper.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr Duration wave_tick = std::chrono::milliseconds(100);
/// A client's pause between two files does not end its node's wave.
constexpr Duration wave_gap_max = std::chrono::seconds(1);
/// A follower passes a chunk on after it has received, verified and announced it.
constexpr Duration hop_overhead = std::chrono::milliseconds(15);
constexpr Duration chain_delay_max = std::chrono::milliseconds(2500);
/// The first follower gets only what the relay leaves of its uplinks, so it needs about an eighth
/// more time.
constexpr double follower_loss_share = 1.0 / 8;
constexpr Duration uplink_sample_time = std::chrono::milliseconds(300);
/// Two nodes that relay to each other use half of their uplinks, and three use two thirds.
constexpr double full_uplink_share = 0.6;

}  // namespace

void WaveKeeper::set_limit(std::uint64_t limit) {
  judge_.set_limit(limit);
  wake(read_at_);  // any past time makes it due
}

void WaveKeeper::heard(TimePoint now, const NodeId& from, const NodeStatus& status) {
  if (!node_.config().sends_status) return;
  const std::uint64_t before = board_.of(from).rate;
  if (status.rate > 0 && !status.is_slow && is_clearly_faster(before, status.rate))
    judge_.doubt_rate(now);
  // A crowd joins as a whole, although its nodes have measured different rates.
  if (const auto& place = board_.of(from).place;
      place && place->ticket > 0 && status.place && status.place->ticket == 0 &&
      is_earlier_wave(status.place->wave, place->wave) && !joins_)
    joins_ = wave_for_crowd(chunk_bytes_ * 3 / 2);
  board_.heard(now, from, status);
  if (status.rate != before) wake(now);
}

void WaveKeeper::received(TimePoint now, std::uint64_t bytes, bool has_waited) {
  if (!has_waited) test_.count_received(bytes);
  judge_.link_used(now);
  received_.add(now, bytes);
  received_bytes_ += bytes;
}

void WaveKeeper::sent(TimePoint now, const NodeId& to, std::uint64_t bytes) {
  test_.count_sent(bytes);
  judge_.link_used(now);
  if (!node_.config().sends_status) return;
  if (sent_.empty() && !status_.feeds) sent_since_ = now;
  sent_[to] += bytes;
  if (!update_at_) update_at_ = now + wave_tick;
}

void WaveKeeper::wake(TimePoint now) {
  if (node_.config().sends_status && !began_) update_at_ = now;
}

void WaveKeeper::update(TimePoint now, const NodeActivity& activity) {
  const auto flow = static_cast<std::uint64_t>(received_.at(now));
  if (!activity.fetches_for_others || !began_ ||
      !is_clearly_faster(judge_.rate(), std::max<std::uint64_t>(flow, 1)))
    fetching_since_ = now;
  if (now - fetching_since_ >= wave_gap_max) judge_.fetches_at(now, flow);
  downloads_ = activity.downloads;
  if (activity.is_fetching) fetched_at_ = now;
  update_wave(now, activity);
  update_feeds(now);
  // A reader of a few ranges would notice a test.
  judge_.advance(now,
                 !node_.view().is_paused(now) && (activity.reads_whole || !activity.reads_ranges),
                 began_.has_value());
  status_.segments = activity.segments;
  status_.rate = judge_.rate();
  status_.is_slow = judge_.is_slow();
  status_.is_fetching = began_ && fetched_at_ > *began_ && now - fetched_at_ < wave_gap_max;
  board_.publish(now, board_.has_waves()
                          ? status_
                          : NodeStatus{status_.rate, status_.is_slow, status_.is_fetching});
  update_at_.reset();
  if (began_ || status_.feeds || !sent_.empty() || activity.reads_ranges)
    update_at_ = node_.shared_wake_up(now, wave_tick);
}

void WaveKeeper::update_wave(TimePoint now, const NodeActivity& activity) {
  if (activity.reads_whole) {
    read_at_ = now;
    if (!began_) {
      began_ = lagged_at_ = useful_at_ = now;
      status_.place = {now};
    }
  } else if (began_ && now - read_at_ >= wave_gap_max) {
    began_.reset();
    joins_.reset();
    status_.place.reset();
    judge_.downloads_ended(now);
  }
  if (!began_) return;
  step_back_if_passed(now, activity);
  for (const auto& [node, entry] : board_.others()) {
    const NodeStatus& other = entry.status;
    if (other.place && other.place->wave > *began_ - wave_width &&
        board_.order_by_rate(other) == WaveOrder::same)
      status_.place->wave = std::min(status_.place->wave, other.place->wave);
  }
  update_ticket(now, activity);
}

// A successor that has banned this node shares its supplier, which halves the rate of all behind.
void WaveKeeper::step_back_if_passed(TimePoint now, const NodeActivity& activity) {
  const bool is_held_back =
      is_clearly_faster(status_.rate, static_cast<std::uint64_t>(received_.at(now)));
  if (!activity.has_successor || !sent_.empty() || !is_held_back) useful_at_ = now;
  if (now - useful_at_ < wave_gap_max) return;
  began_ = useful_at_ = now;
  status_.place = {now};
}

// As in Lamport's bakery, equal numbers are ordered by id.
void WaveKeeper::update_ticket(TimePoint now, const NodeActivity& activity) {
  WavePlace& place = *status_.place;
  if (activity.follows) followed_at_ = now;
  chunk_bytes_ = activity.chunk_bytes;
  const auto wave = joins_ ? std::exchange(joins_, std::nullopt) : wave_for_crowd(chunk_bytes_);
  if (!activity.followed || activity.must_follow ||
      static_cast<double>(activity.lag_bytes) > received_.at(now) * to_seconds(wave_width / 4))
    lagged_at_ = now;
  const bool has_caught_up = now - lagged_at_ >= wave_gap_max;
  if (has_caught_up || is_barely_late(activity)) {
    place = {*activity.followed};
    lagged_at_ = now;
  } else if (wave) {
    place = {*wave};
  } else if (now - followed_at_ >= wave_gap_max) {
    place.ticket = 0;
  } else if (activity.follows && place.ticket == 0) {
    std::uint64_t number = 0;
    for (const auto& [node, entry] : board_.others()) {
      if (entry.status.place) number = std::max(number, entry.status.place->ticket >> 32U);
    }
    place.ticket = (number + 1) << 32U | hop_name(node_.id());
  }
}

// A node that joins the relay delays the others by at most its lateness.
bool WaveKeeper::is_barely_late(const NodeActivity& activity) const {
  if (!activity.followed || activity.must_follow || status_.rate == 0) return false;
  const Duration loss =
      from_seconds(follower_loss_share * static_cast<double>(activity.missing_bytes) /
                   static_cast<double>(status_.rate));
  return status_.place->wave - *activity.followed <= std::min(loss, chain_delay_max);
}

std::optional<TimePoint> WaveKeeper::wave_for_crowd(std::uint64_t chunk_bytes) const {
  if (!status_.place || status_.place->ticket == 0 || status_.is_slow || status_.rate == 0)
    return std::nullopt;
  std::optional<TimePoint> lead;
  std::vector<TimePoint> starts{status_.place->wave};
  for (const auto& [node, entry] : board_.others()) {
    const auto& place = entry.status.place;
    if (!place || entry.status.is_slow) continue;
    if (place->ticket > 0) {
      starts.push_back(place->wave);
    } else if (is_earlier_wave(place->wave, status_.place->wave)) {
      lead = std::max(lead, std::optional(place->wave));
    }
  }
  if (!lead) return std::nullopt;
  std::ranges::sort(starts);
  const Duration hop = hop_overhead + from_seconds(static_cast<double>(chunk_bytes) /
                                                   static_cast<double>(status_.rate));
  TimePoint served = *lead;
  for (const TimePoint start : starts) {
    served = std::max(served, start) + hop;
    if (start > *lead &&
        served - start > std::clamp((start - *lead) / 2, wave_width, chain_delay_max))
      return lead;
  }
  return std::nullopt;
}

void WaveKeeper::update_feeds(TimePoint now) {
  if (now - sent_since_ < uplink_sample_time) return;
  std::uint64_t total = 0;
  for (const auto& [node, bytes] : sent_) total += bytes;
  const double capacity = static_cast<double>(judge_.rate()) * to_seconds(now - sent_since_);
  const double share = status_.feeds ? full_uplink_share * 2 / 3 : full_uplink_share;
  std::optional<WavePlace> feeds;
  if (capacity > 0 && static_cast<double>(total) >= share * capacity) {
    for (const auto& [node, bytes] : sent_) {
      const NodeStatus& taker = board_.of(node);
      if (taker.is_slow != status_.is_slow || 4 * sent_.size() * bytes < total) continue;
      if (!feeds || is_ahead(taker.place, feeds)) feeds = taker.place;
    }
  }
  if (!feeds || !status_.feeds || is_ahead(feeds, status_.feeds) || is_ahead(status_.feeds, feeds))
    status_.feeds = feeds;
  sent_.clear();
  sent_since_ = now;
}

}  // namespace waggle::transfer
