// Stalls, and the dials that answer them.
#include "transfer/io/session_path.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

SessionPath::SessionPath(TimePoint now, const Endpoint& remote, bool outgoing,
                         const PathTuning& tuning)
    : tuning_(tuning),
      remote_(remote),
      outgoing_(outgoing),
      opened_at_(now),
      return_hold_(tuning.return_interval),
      return_at_(now + tuning.return_interval) {}

void SessionPath::take_over(const SessionPath& before, const Redial& redial) {
  WAGGLE_ASSERT(outgoing_ && before.opened_at_ <= opened_at_);
  is_improvement_ = redial.cause == Redial::Cause::improvement;
  segment_bytes_ = redial.plan.segment_bytes;
  if (is_improvement_) {
    return_hold_ = before.return_hold_;
  } else if (before.is_improvement_ && opened_at_ - before.opened_at_ < tuning_.return_hold_max) {
    return_hold_ = std::min(2 * before.return_hold_, tuning_.return_hold_max);
  }
  const bool carried_full_segments =
      before.segment_bytes_ == 0 && before.acked_bytes_ >= tuning_.proven_bytes;
  if (!carried_full_segments) widen_hold_ = before.widen_hold_;
  if (segment_bytes_ != 0 && before.segment_bytes_ == 0)
    widen_hold_ = std::clamp(4 * widen_hold_, tuning_.widen_hold_min, tuning_.widen_hold_max);
  return_at_ = opened_at_ + return_hold_;
  widen_at_ = opened_at_ + widen_hold_;
}

bool SessionPath::is_watched(TimePoint now) const {
  return is_stranded_ || stall_ || (active_at_ && now - *active_at_ < tuning_.watch_for);
}

void SessionPath::observe(TimePoint now, std::span<const ConnectionReading> readings) {
  WAGGLE_ASSERT(now >= observed_at_);
  observed_at_ = now;
  ConnectionReading total;
  const ConnectionReading* stalled = nullptr;
  bool goes_on = false;
  is_quiet_ = true;
  for (const ConnectionReading& reading : readings) {
    total.acked_bytes += reading.acked_bytes;
    total.pending_bytes += reading.pending_bytes;
    total.retransmissions += reading.retransmissions;
    total.round_trip = std::max(total.round_trip, reading.round_trip);
    total.segment_bytes = std::max(total.segment_bytes, reading.segment_bytes);
    is_quiet_ = is_quiet_ && reading.quiet_for >= tuning_.quiet_min;
    if (reading.pending_bytes == 0 || reading.timeouts == 0 || goes_on) continue;
    goes_on = stall_ && stall_->reading.id == reading.id &&
              stall_->reading.acked_bytes == reading.acked_bytes;
    if (goes_on || stalled == nullptr || reading.timeouts > stalled->timeouts) stalled = &reading;
  }
  acked_bytes_ = std::max(acked_bytes_, total.acked_bytes);
  if (total.pending_bytes > 0) active_at_ = now;
  observe_trial(now, total);
  if (stalled == nullptr) {
    stall_.reset();
  } else if (goes_on && stall_) {
    stall_->reading = *stalled;
  } else {
    stall_ = Stall{*stalled, now};
  }
}

void SessionPath::observe_trial(TimePoint now, const ConnectionReading& total) {
  if (trial_.verdict != Trial::Verdict::open) return;
  const ConnectionReading& before = trial_.before;
  // The sums fall when a connection ends.
  const std::uint64_t delivered =
      total.acked_bytes - std::min(total.acked_bytes, before.acked_bytes);
  const bool is_over =
      trial_.since && now - *trial_.since >= tuning_.trial_time + 4 * total.round_trip;
  if (total.segment_bytes == 0 || total.segment_bytes > tuning_.small_segment_bytes ||
      delivered >= tuning_.proven_bytes) {
    trial_.verdict = Trial::Verdict::passed;
  } else if (total.pending_bytes == 0) {
    trial_ = {Trial::Verdict::open, std::nullopt, total};
  } else if (is_over && total.retransmissions > before.retransmissions &&
             delivered < std::min(before.pending_bytes, tuning_.trial_bytes)) {
    trial_.verdict = Trial::Verdict::failed;
  } else if (is_over || !trial_.since) {
    trial_ = {Trial::Verdict::open, now, total};
  }
}

bool SessionPath::is_silent() const {
  return is_stranded_ || has_failed_trial() ||
         (stall_ && stall_->reading.timeouts >= tuning_.silent_timeouts &&
          observed_at_ - stall_->since >= tuning_.silent_after);
}

std::optional<Redial> SessionPath::plan(TimePoint now, std::vector<Endpoint> addresses) {
  if (has_failed_trial()) return Redial{Redial::Cause::silence, {}};
  if (addresses.empty() && outgoing_) addresses.push_back(remote_);
  if (is_stranded_ || stall_) return plan_rescue(std::move(addresses));
  // Nodes of earlier releases accept a replacement only from the session's dialler.
  return outgoing_ ? plan_improvement(now, std::move(addresses)) : std::nullopt;
}

std::optional<Redial> SessionPath::plan_rescue(std::vector<Endpoint> addresses) {
  const auto in_use = std::ranges::find(addresses, remote_.address, &Endpoint::address);
  if (in_use != addresses.end() && !is_stranded_)
    std::rotate(addresses.begin(), in_use, in_use + 1);
  DialPlan plan{std::move(addresses), tuning_.rescue_stagger, tuning_.redial_timeout,
                segment_bytes_};
  if (is_stranded_ || !stall_) return Redial{Redial::Cause::silence, std::move(plan)};
  // An answer from the address in use needs time to pass the queues of a full link.
  const Duration queueing = 2 * stall_->reading.round_trip;
  plan.stagger += queueing;
  plan.timeout += queueing;
  if (is_silent()) {
    plan.segment_bytes = tuning_.small_segment_bytes;
    return Redial{Redial::Cause::silence, std::move(plan)};
  }
  if (!is_quiet_ || plan.addresses.size() < 2 || std::exchange(stall_->has_tried_failover, true))
    return std::nullopt;
  return Redial{Redial::Cause::failover, std::move(plan)};
}

std::optional<Redial> SessionPath::plan_improvement(TimePoint now,
                                                    std::vector<Endpoint> addresses) {
  DialPlan plan{{}, tuning_.dial_stagger, tuning_.redial_timeout, 0};
  const auto in_use = std::ranges::find(addresses, remote_);
  if (in_use != addresses.end() && in_use != addresses.begin() && now >= return_at_) {
    return_at_ = now + tuning_.return_interval;
    plan.addresses.assign(addresses.begin(), in_use);
    plan.segment_bytes = segment_bytes_;
  } else if (segment_bytes_ != 0 && now >= widen_at_) {
    widen_at_ = now + tuning_.widen_hold_min;
    plan.addresses.push_back(remote_);
  } else {
    return std::nullopt;
  }
  return Redial{Redial::Cause::improvement, std::move(plan)};
}

bool SessionPath::wants(const Redial& redial, const Endpoint& reached) const {
  WAGGLE_ASSERT(!redial.plan.addresses.empty());
  if (redial.cause == Redial::Cause::improvement) return true;
  if (redial.cause == Redial::Cause::silence) return is_silent();
  // If the address in use answers, the network works and the session has only lost packets.
  return is_stranded_ || (stall_ && is_quiet_ && reached != redial.plan.addresses.front());
}

bool SessionPath::handle_failure(TimePoint now, const Redial& redial, bool was_answered) {
  // The preferred address leads to another machine, as that of a Docker bridge does.
  if (redial.cause == Redial::Cause::improvement && was_answered)
    return_at_ = now + tuning_.return_hold_max;
  return redial.cause == Redial::Cause::silence && is_silent();
}

PathInUse path_in_use(const Endpoint& remote, std::span<const Endpoint> addresses,
                      std::span<const Endpoint> own_addresses) {
  auto in_use = std::ranges::find(addresses, remote.address, &Endpoint::address);
  // A connection over loopback comes from 127.0.0.1, whatever address its node has there.
  if (in_use == addresses.end() && remote.is_loopback())
    in_use = std::ranges::find_if(addresses, &Endpoint::is_loopback);
  if (in_use == addresses.end()) return {};
  const auto is_usable = [&](const Endpoint& preferred) {
    return !preferred.is_loopback() &&
           std::ranges::count(own_addresses, preferred.is_v4(), &Endpoint::is_v4) > 0;
  };
  return {*in_use, std::any_of(addresses.begin(), in_use, is_usable)};
}

}  // namespace waggle::transfer
