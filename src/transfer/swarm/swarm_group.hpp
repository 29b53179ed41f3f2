// What one swarm keeps about the cluster's multicast group. A value with no behaviour of its own.
#pragma once

#include "base/ids.hpp"
#include "transfer/multicast/group_cast.hpp"
#include "transfer/multicast/group_trial.hpp"

#include <cstdint>

namespace waggle::transfer {

struct SwarmGroup {
  GroupCast cast;
  GroupTrial trial;
  NodeId caster;                  ///< who sent of this blob to the group last
  bool may_try = false;           ///< to fetch what the group brings
  std::uint32_t tried_bytes = 0;  ///< of the chunk that came by it
};

}  // namespace waggle::transfer
