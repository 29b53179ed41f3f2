// Round-robin selection of the ids whose definitions are requested next.
#include "gossip/replica/unresolved_ids.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

namespace waggle::gossip {

void UnresolvedIds::insert(Id64 id) {
  if (ids_.size() < limits::unresolved_ids_max) ids_.insert(id);
}

std::vector<Id64> UnresolvedIds::next_batch(const ContentIndex& index) {
  std::vector<Id64> batch;
  auto at = ids_.upper_bound(cursor_);
  while (!ids_.empty() && batch.size() < limits::definitions_per_message_max) {
    if (at == ids_.end()) at = ids_.begin();
    if (!batch.empty() && *at == batch.front()) break;
    cursor_ = *at;
    if (index.is_unresolved(*at)) {
      batch.push_back(*at++);
    } else {
      at = ids_.erase(at);
    }
  }
  return batch;
}

void UnresolvedIds::check_invariants() const {
  WAGGLE_ASSERT(ids_.size() <= limits::unresolved_ids_max);
}

}  // namespace waggle::gossip
