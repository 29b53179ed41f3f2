// Leases and their waiters.
#include "node/names/lookup_registrar.hpp"

namespace waggle::node {

std::vector<LookupSend> LookupRegistrar::handle(TimePoint now, const NodeId& from,
                                                const LookupMessage& message) {
  using Kind = LookupMessage::Kind;
  if (message.kind == Kind::ask) return {{from, answer_ask(now, from, message.key)}};
  const bool is_report = message.kind == Kind::report;
  if (is_report) answers_.insert(now, message.key, message.answer);
  const auto lease = leases_.find(message.key);
  if (lease == leases_.end() || (!is_report && lease->second.holder != from)) return {};
  // The holder's failure may be its own, so all try at once instead of one after the other.
  const LookupMessage news{is_report ? Kind::answer : Kind::grant, message.key, message.answer};
  std::vector<LookupSend> sends;
  for (const NodeId& node : lease->second.waiting) sends.push_back({node, news});
  leases_.erase(lease);
  return sends;
}

LookupMessage LookupRegistrar::answer_ask(TimePoint now, const NodeId& from, std::uint64_t key) {
  using Kind = LookupMessage::Kind;
  if (const auto answer = answers_.find(now, key)) return {Kind::answer, key, *answer};
  if (!leases_.contains(key) && leases_.size() >= leases_max) {
    std::erase_if(leases_, [now](const auto& entry) { return entry.second.end <= now; });
    if (leases_.size() >= leases_max) return {Kind::grant, key};
  }
  Lease& lease = leases_.try_emplace(key, Lease{from, now, {}}).first->second;
  if (lease.holder != from && lease.end > now) {
    lease.waiting.insert(from);
    return {Kind::wait, key};
  }
  lease.waiting.erase(from);
  lease.holder = from;
  lease.end = now + lease_time;
  return {Kind::grant, key};
}

}  // namespace waggle::node
