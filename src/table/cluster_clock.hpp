// The time of day that most members agree on. Each node reports only its own clock, so a wrong one
// is outvoted and never passed on.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::objects {

/// All times of day are Unix milliseconds.
class ClusterClock {
 public:
  /// Clocks that differ by no more than this agree.
  static constexpr std::int64_t tolerance_ms = 1000;

  void observe(TimePoint now, const NodeId& node, std::uint64_t their_ms);
  /// A past time that breaks a tie until two clocks have agreed.
  void assume(TimePoint now, std::uint64_t past_ms);
  /// The median of this node's clock and those heard from lately; its own if that agrees. Of two
  /// middle values, the one counts that is closer to the last time on which two clocks agreed.
  [[nodiscard]] std::uint64_t read(TimePoint now, std::uint64_t own_ms);

 private:
  /// A time of day minus the monotonic time, which stays the same while a clock runs.
  using Offset = std::int64_t;
  struct Sample {
    NodeId node;
    Offset offset = 0;
    TimePoint taken;
  };

  std::vector<Sample> samples_;  ///< oldest first
  std::optional<Offset> trusted_;
};

}  // namespace waggle::objects
