// Starting probes and judging them.
#include "transfer/permits/concurrency_limit.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace waggle::transfer {
namespace {

/// A probe is judged once the number of open requests has changed by this factor. Until then there
/// is too little to fetch, or earlier requests are still running.
constexpr double effective_change = 1.2;

std::uint32_t whole_requests(const ThroughputSample& sample) {
  return static_cast<std::uint32_t>(std::lround(sample.requests));
}

/// The factor by which the number of requests has grown. Bodies that arrive in bursts overlap more
/// than in proportion, and requests that are not answered yet bring nothing, so the smaller counts.
double growth(const ThroughputSample& from, const ThroughputSample& to) {
  return std::min(to.requests / from.requests, to.receiving / from.receiving);
}

/// The share by which the rate has grown. What this node only takes away from other fetchers on a
/// shared link does not count.
double gain(const ThroughputSample& from, const ThroughputSample& to) {
  return (to.rate - std::max(0.0, from.relayed_rate - to.relayed_rate)) / from.rate - 1;
}

/// On a fast link requests fall into step, and the link idles while they all wait for responses.
/// More of them then gain little each, but they are the only remedy.
bool is_latency_bound(const ThroughputSample& sample, const ConcurrencyTuning& tuning) {
  constexpr double receiving_share_min = 0.85;
  return sample.rate * to_seconds(tuning.round_min) >= limits::extent_bytes &&
         sample.receiving < receiving_share_min * sample.requests;
}

}  // namespace

void ConcurrencyLimit::update(TimePoint now, const ThroughputSample& sample, std::uint32_t blobs) {
  if (!reference_) reference_ = sample;
  if (reconsider(now, sample)) return;
  // The total alone also falls when many requests happen to be waiting for their response.
  const bool has_fallen =
      sample.rate < tuning_.collapse_share * reference_->rate &&
      sample.request_rate() < tuning_.collapse_share * reference_->request_rate();
  // One low sample may be a pause of this node or of its disk.
  was_low_ = has_fallen && !was_low_;
  if (was_low_) return;
  const double allowed = std::max(limit_, blobs);
  if (probe_ == Probe::up) {
    if (has_fallen || growth(*reference_, sample) >= effective_change)
      judge_increase(now, sample, has_fallen);
  } else if (probe_ == Probe::down) {
    if (growth(sample, *reference_) >= effective_change) judge_decrease(now, sample);
  } else if (sample.requests * effective_change >= allowed &&
             sample.receiving <= effective_change * allowed) {
    reference_ = sample;
    if (has_fallen) next_probe_ = Probe::down;
    if (has_fallen || now >= next_probe_at_) begin_probe(now, sample);
  }
}

// A round is short, and one pause of the node or the origin can spoil it.
bool ConcurrencyLimit::reconsider(TimePoint now, const ThroughputSample& sample) {
  constexpr int rounds_min = 4;
  if (rejected_ && growth(rejected_->reference, sample) < effective_change) rejected_.reset();
  if (!rejected_) return false;
  ThroughputSample& sum = rejected_->sum;
  sum = {sum.requests + sample.requests, sum.receiving + sample.receiving, sum.rate + sample.rate,
         sum.relayed_rate + sample.relayed_rate};
  const double count = ++rejected_->rounds;
  const ThroughputSample mean{sum.requests / count, sum.receiving / count, sum.rate / count,
                              sum.relayed_rate / count};
  const ThroughputSample& before = rejected_->reference;
  // Many looks at noise would each have a chance to pass, so they need twice the gain.
  if (count < rounds_min ||
      gain(before, mean) < 2 * tuning_.gain_share_min * (growth(before, mean) - 1))
    return false;
  if (std::exchange(has_collapsed_, false)) capped_until_ = now;
  limit_ = rejected_->limit;
  rejected_.reset();
  reference_ = mean;
  has_failed_ = was_low_ = false;
  next_probe_ = Probe::up;
  next_probe_at_ = now;
  probe_interval_ = tuning_.probe_interval_min;
  return true;
}

void ConcurrencyLimit::begin_probe(TimePoint now, const ThroughputSample& sample) {
  rejected_.reset();
  const std::uint32_t open = std::max(1U, whole_requests(sample));
  // An upward probe that cannot take effect would never be judged, and would end all probing.
  const bool has_no_room = ceiling_ && *ceiling_ < effective_change * sample.requests;
  const bool goes_down = (next_probe_ == Probe::down || (has_no_room && has_failed_)) && limit_ > 1;
  const bool skips = open == 1 && !has_failed_ && sample.rate >= tuning_.fast_rate;
  const std::uint32_t most = is_capped(now) ? cap_ : tuning_.limit_max;
  const std::uint32_t next = goes_down ? std::max(1U, std::min(limit_, open) / 2)
                                       : std::min(most, std::max(limit_, skips ? 4 : 2 * open));
  reference_ = sample;
  const bool is_node_bound =
      sample.backlog_share > tuning_.backlog_share_max && !is_latency_bound(sample, tuning_);
  if (next == limit_ || (is_node_bound && !goes_down)) return;
  probe_ = goes_down ? Probe::down : Probe::up;
  limit_before_ = goes_down ? limit_ : std::min(open, limit_);
  limit_ = next;
  has_collapsed_ = false;
}

void ConcurrencyLimit::judge_increase(TimePoint now, const ThroughputSample& sample,
                                      bool has_fallen) {
  const double added = growth(*reference_, sample) - 1;
  const double gained = gain(*reference_, sample);
  const bool pays =
      gained >= tuning_.gain_share_min * added || is_latency_bound(*reference_, tuning_);
  const bool had_failed = std::exchange(has_failed_, has_fallen || !pays);
  has_collapsed_ = has_fallen && sample.requests >= effective_change * reference_->requests;
  probe_ = Probe::none;
  if (!has_failed_) {
    probe_interval_ = tuning_.probe_interval_min;
    next_probe_ = Probe::up;
    // More requests do not make each one faster. Such a round has read what had piled up.
    request_rates_ = {request_rates_[1], reference_->request_rate()};
    ThroughputSample steady = sample;
    if (request_rates_[0] > 0)
      steady.rate = std::min(sample.rate, std::ranges::max(request_rates_) * sample.receiving);
    return begin_probe(now, steady);
  }
  const Rejected rejected{*reference_, limit_, sample, 1};
  revert(now);
  if (has_collapsed_) {
    // The next probe goes half as far, if that is far enough to be judged.
    const std::uint32_t middle = (limit_ + whole_requests(sample)) / 2;
    cap(now, middle > effective_change * limit_ ? middle : limit_);
  } else if (had_failed || has_fallen) {
    next_probe_ = Probe::down;
  }
  rejected_ = rejected;
}

void ConcurrencyLimit::judge_decrease(TimePoint now, const ThroughputSample& sample) {
  const double removed = 1 - 1 / growth(sample, *reference_);
  const double given = std::max(0.0, sample.relayed_rate - reference_->relayed_rate);
  const double lost = 1 - (sample.rate + given) / reference_->rate;
  probe_ = Probe::none;
  if (lost > tuning_.gain_share_min * removed || is_latency_bound(sample, tuning_)) {
    next_probe_ = Probe::up;
    return revert(now);
  }
  reference_ = sample;  // and the next probe goes down again
}

void ConcurrencyLimit::revert(TimePoint now) {
  limit_ = limit_before_;
  request_rates_ = {};
  const double spacing = static_cast<double>(tuning_.probe_spacing_bytes) / reference_->rate;
  next_probe_at_ =
      now + std::max(probe_interval_, std::min(from_seconds(spacing), tuning_.probe_interval_max));
  probe_interval_ = std::min(4 * probe_interval_, tuning_.probe_interval_max);
}

void ConcurrencyLimit::cap(TimePoint now, std::uint32_t requests) {
  const bool is_repeated = now < capped_until_ + tuning_.cap_time_max;
  if (!is_capped(now)) {
    cap_time_ = std::clamp(is_repeated ? 2 * cap_time_ : Duration(), tuning_.cap_time_min,
                           tuning_.cap_time_max);
  }
  capped_until_ = now + cap_time_;
  cap_ = std::max(1U, requests);
  rejected_.reset();
  limit_ = std::min(limit_, cap_);
  probe_ = Probe::none;
  next_probe_ = Probe::up;
}

}  // namespace waggle::transfer
