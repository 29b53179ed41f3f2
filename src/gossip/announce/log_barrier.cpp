// Members are asked in the order in which their questions fell due.
#include "gossip/announce/log_barrier.hpp"

#include "base/assert.hpp"

namespace waggle::gossip {

void LogBarrier::begin(TimePoint start, std::uint64_t seq, std::span<const NodeId> members) {
  WAGGLE_ASSERT(seq > 0);
  if (!is_waiting()) batch_at_ = start;
  seq_ = seq;
  ends_at_ = start + time_max;
  for (const NodeId& member : members) pending_.try_emplace(member, Pending{start, std::nullopt});
}

void LogBarrier::handle_ack(const NodeId& member, std::uint64_t seq) {
  const auto found = pending_.find(member);
  if (found == pending_.end()) return;
  found->second.silent_since.reset();
  if (seq >= seq_) pending_.erase(found);
}

std::vector<NodeId> LogBarrier::take_batch(TimePoint now) {
  WAGGLE_ASSERT(now >= batch_at_);
  batch_at_ = now + batch_interval;
  std::erase_if(pending_, [&](const auto& entry) {
    return now >= ends_at_ || now - entry.second.silent_since.value_or(now) >= silence_max;
  });
  std::multimap<TimePoint, NodeId> due;
  for (const auto& [member, pending] : pending_) {
    if (pending.ask_at <= now) due.emplace(pending.ask_at, member);
  }
  std::vector<NodeId> batch;
  for (auto next = due.begin(); next != due.end() && batch.size() < batch_max; ++next) {
    Pending& pending = pending_.at(next->second);
    pending = {now + retry_interval, pending.silent_since.value_or(now)};
    batch.push_back(next->second);
  }
  return batch;
}

}  // namespace waggle::gossip
