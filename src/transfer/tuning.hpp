// The policy settings of the transfer module. Hard maximums are in base/limits.hpp.
#pragma once

#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

struct Tuning {
  SwarmTuning swarm;
};

}  // namespace waggle::transfer
