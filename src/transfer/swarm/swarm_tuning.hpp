// The policy settings of a swarm's parts; a member of Tuning (transfer/tuning.hpp).
#pragma once

namespace waggle::transfer {

struct SwarmTuning {};

}  // namespace waggle::transfer
