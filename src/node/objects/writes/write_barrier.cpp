// A lease that is granted after a write names that write, so it does not prolong the wait.
#include "node/objects/writes/write_barrier.hpp"

#include "base/assert.hpp"
#include "base/queue.hpp"

#include <algorithm>

namespace waggle::node {

void WriteBarrier::promise(const NodeId& member, TimePoint until) {
  TimePoint& promised = promises_.try_emplace(member, until).first->second;
  promised = std::max(promised, until);
}

void WriteBarrier::resume(TimePoint now, const NodeId& member, TimePoint until) {
  const auto promised = promises_.find(member);
  if (begun_count_ > 0 && (promised == promises_.end() || promised->second <= now))
    laggards_.try_emplace(member, Laggard{begun_count_, until, now});
  promise(member, until);
}

void WriteBarrier::release(const NodeId& member) {
  promises_.erase(member);
  laggards_.erase(member);
}

void WriteBarrier::begin(TimePoint now, std::uint64_t count) {
  WAGGLE_ASSERT(count >= begun_count_);
  if (count == begun_count_) return;
  Wait wait{count, now};
  for (const auto& [member, until] : promises_) {
    if (until <= now) continue;
    laggards_.try_emplace(member, Laggard{begun_count_, until, now}).first->second.until = until;
    wait.until = std::max(wait.until, until);
  }
  begun_count_ = count;
  waits_.push_back(wait);
  push_due(now);
  pass(now);
}

void WriteBarrier::cancel() {
  waits_.clear();
  laggards_.clear();
  begun_count_ = passed_count_;
}

void WriteBarrier::handle_ack(TimePoint now, const NodeId& from, std::uint64_t count) {
  const auto laggard = laggards_.find(from);
  if (laggard == laggards_.end()) return;
  if (count >= begun_count_) {
    laggards_.erase(laggard);
  } else if (std::exchange(laggard->second.count, count) != count) {
    push(now, from, laggard->second);
  }
  if (const auto next = take_front(due_); next && laggards_.contains(*next))
    push(now, *next, laggards_.at(*next));
  pass(now);
}

void WriteBarrier::handle_timeout(TimePoint now) {
  if (now >= sweep_at_) {
    sweep_at_ = now + std::chrono::seconds(10);
    const auto ended =
        std::ranges::remove_if(promises_, [now](const auto& entry) { return entry.second <= now; });
    promises_.erase(ended.begin(), ended.end());
  }
  std::erase_if(laggards_, [now](const auto& entry) { return entry.second.until <= now; });
  push_due(now);
  pass(now);
}

void WriteBarrier::push(TimePoint now, const NodeId& member, Laggard& laggard) {
  laggard.push_at = now + retry_interval;
  outbox_.push_back({member, WritePush{log_.page_after({self_, laggard.count}, page_ids_max_)}});
}

void WriteBarrier::push_due(TimePoint now) {
  if (due_.empty()) {
    for (const auto& [member, laggard] : laggards_) {
      if (laggard.push_at <= now) due_.push_back(member);
    }
  }
  for (std::size_t sent = 0; sent < burst_max && !due_.empty(); ++sent, due_.pop_front()) {
    if (const auto laggard = laggards_.find(due_.front()); laggard != laggards_.end())
      push(now, laggard->first, laggard->second);
  }
}

void WriteBarrier::pass(TimePoint now) {
  for (; !waits_.empty(); waits_.pop_front()) {
    const Wait& wait = waits_.front();
    const auto is_awaited = [&](const auto& entry) {
      return entry.second.count < wait.count && now < entry.second.until;
    };
    if (now < wait.until && std::ranges::any_of(laggards_, is_awaited)) return;
    WAGGLE_ASSERT(wait.count > passed_count_);
    passed_count_ = wait.count;
  }
}

}  // namespace waggle::node
