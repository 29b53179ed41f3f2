// Whether anybody still waits for a piece of work. Design: docs/internals/reads.md.
#pragma once

#include <chrono>
#include <functional>

namespace waggle::mirror {

/// Empty: somebody does. It may be asked at any later time, on the node's thread.
using Demand = std::function<bool()>;

/// How often a caller that waits for shared work looks whether its own client is still there.
inline constexpr auto demand_check_period = std::chrono::milliseconds(500);

[[nodiscard]] inline bool has_ended(const Demand& demand) { return demand && !demand(); }

}  // namespace waggle::mirror
