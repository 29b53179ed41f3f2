// A swarm's deadline and its waiting change only with its own inputs, so settle() records both.
#include "transfer/swarm/swarm_set.hpp"

#include "base/assert.hpp"

#include <utility>

namespace waggle::transfer {

void SwarmSet::add(std::unique_ptr<Swarm> swarm) {
  const SwarmId id = swarm->blob().id();
  ids_[swarm->blob().tag()] = id;
  swarms_.emplace(id, std::move(swarm));
  woken_.insert(id);
}

Swarm* SwarmSet::wake(std::optional<SwarmId> id) {
  const auto found = id ? swarms_.find(*id) : swarms_.end();
  if (found == swarms_.end()) return nullptr;
  woken_.insert(found->first);
  return found->second.get();
}

const SwarmSet::Swarms& SwarmSet::wake_all() {
  for (const auto& [id, swarm] : swarms_) woken_.insert(id);
  return swarms_;
}

std::vector<Swarm*> SwarmSet::wake_due(TimePoint now) {
  std::vector<Swarm*> due;
  for (const SwarmId id : deadlines_.due(now)) due.push_back(wake(id));
  return due;
}

void SwarmSet::settle(TimePoint now) {
  order_.clear();
  for (const SwarmId id : woken_)
    order_.emplace_back(swarms_.at(id)->starving_since(now).value_or(TimePoint::max()), id);
  std::ranges::sort(order_);
  woken_.clear();
  for (const auto& [since, id] : order_) {
    Swarm& swarm = *swarms_.at(id);
    swarm.settle(now);
    deadlines_.set(id, swarm.poll_timeout());
    if (swarm.is_waiting()) {
      waiting_.insert(id);
    } else {
      waiting_.erase(id);
    }
    if (swarm.blob().is_ended()) woken_.insert(id);
  }
}

void SwarmSet::destroy_ended(const std::function<void(const Swarm&)>& ended) {
  const std::size_t before = swarms_.size();
  for (auto id = woken_.begin(); id != woken_.end();) {
    const Swarm& swarm = *swarms_.at(*id);
    if (!swarm.blob().is_ended()) {
      ++id;
      continue;
    }
    ended(swarm);
    if (id_of(swarm.blob().tag()) == *id) ids_.erase(swarm.blob().tag());
    deadlines_.set(*id, std::nullopt);
    waiting_.erase(*id);
    swarms_.erase(*id);
    id = woken_.erase(id);
  }
  if (swarms_.size() < before) wake_waiting();
}

const Swarm* SwarmSet::find(std::optional<SwarmId> id) const {
  const auto found = id ? swarms_.find(*id) : swarms_.end();
  return found == swarms_.end() ? nullptr : found->second.get();
}

std::optional<SwarmId> SwarmSet::id_of(const SwarmTag& tag) const {
  const auto found = ids_.find(tag);
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

void SwarmSet::check_invariants() const {
  WAGGLE_ASSERT(ids_.size() == swarms_.size());
  for (const auto& [id, swarm] : swarms_) {
    WAGGLE_ASSERT(!swarm->blob().is_ended());
    WAGGLE_ASSERT(id_of(swarm->blob().tag()) == id);
    WAGGLE_ASSERT(woken_.contains(id) || deadlines_.find(id) == swarm->poll_timeout());
    swarm->check_invariants();
  }
}

}  // namespace waggle::transfer
