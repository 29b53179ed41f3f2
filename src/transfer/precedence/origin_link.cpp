// Nodes that prefetch make themselves known, and nodes whose clients wait report to them.
#include "transfer/precedence/origin_link.hpp"

#include <algorithm>

namespace waggle::transfer {

void OriginLink::received(TimePoint now, std::uint64_t bytes, bool is_prefetch) {
  if (!is_prefetch && readers_.at(now) == 0) flows_since_ = now;
  (is_prefetch ? prefetch_ : readers_).add(now, bytes);
}

void OriginLink::handle(TimePoint now, const NodeId& from, const OriginNotice& notice) {
  std::erase_if(waiters_, [now](const auto& entry) { return entry.second.until <= now; });
  std::erase_if(prefetchers_, [now](const auto& entry) { return entry.second <= now; });
  switch (notice.kind) {
    case OriginNotice::Kind::prefetching:
      if (prefetchers_.size() < limits::small_cluster_max || prefetchers_.contains(from))
        prefetchers_[from] = now + 3 * round_time();
      break;
    case OriginNotice::Kind::waiting:
      waiters_[from] = {now + tuning_.notice_time, notice.rate};
      trial_.reader_waits(now);
      break;
    case OriginNotice::Kind::missing:
      pause(now, tuning_.misses.quiet_after);
      break;
  }
}

// A flow that has only just begun would seem to gain by any pause.
void OriginLink::reader_waits(TimePoint now) {
  const auto rate = static_cast<std::uint64_t>(readers_.at(now));
  if (rate > 0 && now - flows_since_ >= 2 * tuning_.notice_time)
    tell_prefetchers(now, {OriginNotice::Kind::waiting, rate}, wait_due_at_);
}

void OriginLink::container_misses(TimePoint now, bool uses_origin, std::optional<Duration> took) {
  misses_.miss(now, took);
  if (!misses_.holds(now) || !misses_.is_pressed()) return;
  pause(now, tuning_.misses.quiet_after);
  if (uses_origin) tell_prefetchers(now, {OriginNotice::Kind::missing}, miss_due_at_);
}

void OriginLink::downloads_whole(TimePoint now, const Digest& digest) {
  if (whole_until_.insert_or_assign(digest, now + tuning_.trial_time).second)
    std::erase_if(whole_until_, [now](const auto& entry) { return entry.second <= now; });
}

bool OriginLink::is_downloaded_whole(TimePoint now, const Digest& digest) const {
  const auto found = whole_until_.find(digest);
  return found != whole_until_.end() && now < found->second;
}

void OriginLink::prefetches(TimePoint now) {
  double rate = 0;
  for (const auto& [node, waiter] : waiters_)
    rate += now < waiter.until ? static_cast<double>(waiter.rate) : 0;
  if (trial_.update(now, rate, prefetch_.at(now))) pause(now, tuning_.notice_time);
  if (now < announce_at_) return;
  const auto members = node_.view().registrar_candidates();
  const std::size_t end = std::min(members.size(), next_member_ + limits::small_cluster_max);
  for (; next_member_ < end; ++next_member_) {
    if (members[next_member_] != node_.id())
      out_.emit(SendClaim{members[next_member_], OriginNotice().encode()});
  }
  if (end == members.size()) next_member_ = 0;
  announce_at_ = now + tuning_.announce_period;
}

void OriginLink::pause(TimePoint now, Duration time) {
  if (budget_.take(now, now + time - std::max(now, paused_until_), tuning_.origin_pause_max))
    paused_until_ = now + time;
}

void OriginLink::tell_prefetchers(TimePoint now, const OriginNotice& notice, TimePoint& due_at) {
  if (now < due_at) return;
  for (const auto& [node, until] : prefetchers_) {
    if (until <= now) continue;
    out_.emit(SendClaim{node, notice.encode()});
    due_at = now + tuning_.notice_time / 3;
  }
}

Duration OriginLink::round_time() const {
  const std::size_t steps =
      node_.view().registrar_candidates().size() / limits::small_cluster_max + 1;
  return tuning_.announce_period * static_cast<Duration::rep>(steps);
}

}  // namespace waggle::transfer
