// The ids that have holders in the content index but no definition (digest and size). Repair rounds
// request their definitions. Part of ReplicaSet.
#pragma once

#include "base/ids.hpp"
#include "gossip/index/content_index.hpp"

#include <set>
#include <vector>

namespace waggle::gossip {

class UnresolvedIds {
 public:
  /// Ignored beyond limits::unresolved_ids_max.
  void insert(Id64 id);
  void erase(Id64 id) { ids_.erase(id); }
  /// Returns up to limits::definitions_per_message_max ids, round robin, so that ids that no member
  /// can define do not starve the others. Drops the ids that `index` has defined or removed.
  [[nodiscard]] std::vector<Id64> next_batch(const ContentIndex& index);

  void check_invariants() const;

 private:
  std::set<Id64> ids_;
  Id64 cursor_{};  // the next batch starts after this id
};

}  // namespace waggle::gossip
