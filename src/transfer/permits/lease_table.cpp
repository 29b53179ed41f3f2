// Granting, renewing and expiring chunk leases.
#include "transfer/permits/lease_table.hpp"

namespace waggle::transfer {

bool LeaseTable::is_free_for(TimePoint now, const NodeId& node, const Key& key) const {
  const auto lease = leases_.find(key);
  return lease == leases_.end() || lease->second.holder == node || lease->second.expires <= now;
}

void LeaseTable::record(TimePoint now, const NodeId& node, const LeaseMessage& message) {
  for (std::uint32_t chunk = message.run.first; chunk < message.run.end; ++chunk) {
    const Key key{message.tag, chunk};
    const bool has_room = leases_.size() < chunks_max || leases_.contains(key);
    if (has_room && is_free_for(now, node, key)) leases_[key] = {node, now + lease_time};
  }
}

std::optional<LeaseMessage> LeaseTable::handle(TimePoint now, const NodeId& from,
                                               const LeaseMessage& message) {
  using Kind = LeaseMessage::Kind;
  sweep(now);
  const auto is_free = [&](std::uint32_t chunk) {
    return is_free_for(now, from, {message.tag, chunk});
  };
  const auto [first, end] = message.run;
  if (message.kind == Kind::renew) record(now, from, message);
  if (message.kind == Kind::release) {
    for (std::uint32_t chunk = first; chunk < end; ++chunk) {
      if (is_free(chunk)) leases_.erase({message.tag, chunk});
    }
  }
  if (message.kind != Kind::ask) return std::nullopt;
  const bool is_granted = is_free(first);
  LeaseMessage answer{is_granted ? Kind::grant : Kind::deny, message.tag, {first, first + 1}};
  while (answer.run.end < end && is_free(answer.run.end) == is_granted) ++answer.run.end;
  if (is_granted) record(now, from, answer);
  return answer;
}

void LeaseTable::sweep(TimePoint now) {
  if (now < sweep_at_) return;
  sweep_at_ = now + lease_time;
  std::erase_if(leases_, [&](const auto& entry) { return entry.second.expires <= now; });
}

}  // namespace waggle::transfer
