// A node that waits for a lock polls the arbiter, and one that has it renews its lease the same
// way.
#include "table/name_locks.hpp"

#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration lock_poll_interval = std::chrono::milliseconds(20);
constexpr Duration lock_renew_interval = std::chrono::milliseconds(500);
constexpr Duration lock_lease_time = std::chrono::seconds(4);
constexpr std::uint32_t lock_unanswered_max = 4;
/// Beyond this, further requests wait.
constexpr std::size_t leases_max = writes_max;

}  // namespace

LockId NameLocks::acquire(std::string_view name, std::function<void()> granted) {
  const LockId id{context_.next_id()};
  Claim& claim = claims_[id];
  claim.name_hash = hash_of_name(name);
  claim.arbiter = roster_.arbiter(claim.name_hash);
  claim.granted = std::move(granted);
  ask(id, claim);
  return id;
}

void NameLocks::release(LockId id) {
  const auto claim = claims_.extract(id);
  if (!claim) return;
  Message message{Message::Kind::unlock, to_value(id)};
  message.hashes = {claim.mapped().name_hash};
  context_.send(claim.mapped().arbiter, std::move(message));
}

void NameLocks::ask(LockId id, Claim& claim) {
  ++claim.unanswered;
  claim.ask_at = context_.now() + lock_renew_interval;
  Message message{Message::Kind::lock, to_value(id)};
  message.hashes = {claim.name_hash};
  context_.send(claim.arbiter, std::move(message));
}

void NameLocks::handle(const NodeId& from, const Message& message) {
  if (message.kind != Message::Kind::lock_answer) return decide(from, message);
  const auto found = claims_.find(LockId{message.id});
  if (found == claims_.end() || found->second.arbiter != from) return;
  Claim& claim = found->second;
  claim.unanswered = 0;
  if (!claim.granted) return;
  if (message.answer == Answer::done) return std::exchange(claim.granted, {})();
  claim.ask_at = context_.now() + lock_poll_interval;
}

void NameLocks::decide(const NodeId& from, const Message& message) {
  if (message.hashes.size() != 1) return;
  const TimePoint now = context_.now();
  const std::uint64_t name = message.hashes.front();
  const auto has_expired = [now](const auto& entry) { return entry.second.expires <= now; };
  if (leases_.size() >= leases_max) std::erase_if(leases_, has_expired);
  const auto lease = leases_.find(name);
  const bool is_own =
      lease != leases_.end() && lease->second.node == from && lease->second.id == message.id;
  if (message.kind == Message::Kind::unlock) {
    if (is_own) leases_.erase(lease);
    return;
  }
  const bool is_free = lease == leases_.end() ? leases_.size() < leases_max : has_expired(*lease);
  if (is_own || is_free) leases_[name] = {from, message.id, now + lock_lease_time};
  context_.send(from, {Message::Kind::lock_answer, message.id, 0,
                       is_own || is_free ? Answer::done : Answer::working});
}

void NameLocks::advance() {
  if (deadline() > context_.now()) return;
  next_check_ = context_.now() + lock_poll_interval;
  for (auto& [id, claim] : claims_) {
    if (claim.ask_at > context_.now()) continue;
    if (claim.unanswered >= lock_unanswered_max || !roster_.is_live(claim.arbiter)) {
      if (claim.arbiter != context_.self()) roster_.note_silent(claim.arbiter);
      claim.arbiter = roster_.arbiter(claim.name_hash);
      claim.unanswered = 0;
    }
    ask(id, claim);
  }
}

}  // namespace waggle::objects
