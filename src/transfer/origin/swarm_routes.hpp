// Finds the swarm that an origin request or a claims event belongs to.
#pragma once

#include "base/ids.hpp"
#include "transfer/map_helpers.hpp"

#include <cstdint>
#include <map>

namespace waggle::transfer {

class SwarmRoutes {
 public:
  FetchId new_fetch_id() { return FetchId{next_fetch_++}; }
  /// Returns a new id for a request of this swarm.
  FetchId add_fetch(SwarmId swarm) { return fetches_.emplace(new_fetch_id(), swarm).first->first; }
  void remove_fetch(FetchId fetch) { fetches_.erase(fetch); }
  void add_claimant(const SwarmTag& tag, SwarmId swarm) { claimants_[tag] = swarm; }
  void remove_claimant(const SwarmTag& tag) { claimants_.erase(tag); }
  /// nullptr if the fetch is unknown.
  [[nodiscard]] const SwarmId* swarm_of(FetchId fetch) const { return find_in(fetches_, fetch); }
  /// The swarms by the tag under which they claim.
  [[nodiscard]] const std::map<SwarmTag, SwarmId>& claimants() const { return claimants_; }
  [[nodiscard]] std::size_t size() const { return fetches_.size() + claimants_.size(); }

 private:
  std::uint64_t next_fetch_ = 1;
  std::map<FetchId, SwarmId> fetches_;
  std::map<SwarmTag, SwarmId> claimants_;
};

}  // namespace waggle::transfer
