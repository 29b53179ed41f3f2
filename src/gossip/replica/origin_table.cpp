// Resolution of short node references, and maintenance of the root hash.
#include "gossip/replica/origin_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <iterator>

namespace waggle::gossip {

OriginTable::Entry OriginTable::insert(const NodeId& id, const NodePublicKey& key,
                                       std::uint64_t incarnation, NodeSlot slot) {
  return replicas_.emplace(id, Replica{key, AnnouncementLog(key_, incarnation, log_budget_), slot})
      .first;
}

void OriginTable::erase(Entry origin) {
  WAGGLE_ASSERT(origin->second.root_hash == 0);
  replicas_.erase(origin);
}

Replica& OriginTable::edit(Entry origin) {
  // Erasing an empty range converts a const_iterator to an iterator without a search.
  return replicas_.erase(origin, origin)->second;
}

void OriginTable::reset_log(Replica& replica, std::uint64_t incarnation) {
  replica.log = AnnouncementLog(key_, incarnation, log_budget_);
}

void OriginTable::update_root(Entry origin) {
  const std::uint64_t hash = root_hash_of(origin);
  roots_.toggle(origin->first, origin->second.root_hash ^ hash);
  edit(origin).root_hash = hash;
}

std::uint64_t OriginTable::root_hash_of(Entry origin) const {
  return origin->second.is_listed() ? RootTable::hash_of(key_, state_of(origin)) : 0;
}

OriginTable::Entry OriginTable::resolve(const NodeRef& ref) const {
  if (ref.whole) return find(ref.id);
  const auto found = replicas_.lower_bound(ref.id);
  if (found == end() || NodeRef::prefix_of(found->first) != ref.prefix()) return end();
  const auto next = std::next(found);
  const bool ambiguous = next != end() && NodeRef::prefix_of(next->first) == ref.prefix();
  return ambiguous ? end() : found;
}

OriginTable::Entry OriginTable::from_prefix(std::uint32_t prefix) const {
  return replicas_.lower_bound(NodeRef::lowest(prefix));
}

NodeRef OriginTable::ref_of(Entry origin) const {
  const std::uint32_t prefix = NodeRef::prefix_of(origin->first);
  const auto next = std::next(origin);
  const bool shared = (next != end() && NodeRef::prefix_of(next->first) == prefix) ||
                      (origin != begin() && NodeRef::prefix_of(std::prev(origin)->first) == prefix);
  return shared ? NodeRef{origin->first, true} : NodeRef::short_of(origin->first);
}

OriginState OriginTable::state_of(Entry origin) {
  const AnnouncementLog& log = origin->second.log;
  return {origin->first, log.incarnation(), log.seq(), log.set_hash(), log.first_kept()};
}

LogState OriginTable::wire_state(Entry origin) const {
  return to_wire(state_of(origin), ref_of(origin));
}

std::vector<OriginState> OriginTable::live_states() const {
  std::vector<OriginState> states;
  for (auto origin = begin(); origin != end(); ++origin) {
    if (origin->second.is_listed()) states.push_back(state_of(origin));
  }
  return states;
}

void OriginTable::check_invariants() const {
  RootTable roots;
  for (auto origin = begin(); origin != end(); ++origin) {
    origin->second.log.check_invariants();
    roots.toggle(origin->first, root_hash_of(origin));
  }
  WAGGLE_ASSERT(roots.buckets() == roots_.buckets());
  WAGGLE_ASSERT(size() <= limits::members_max);
}

}  // namespace waggle::gossip
