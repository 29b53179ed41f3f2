// Stamps, and the versions that are derived from them.
#include "table/versions.hpp"

#include "table/cluster_clock.hpp"
#include "table/table_limits.hpp"

#include <algorithm>

namespace waggle::objects {

Version Versions::open(std::uint64_t now_ms) {
  constexpr std::uint64_t jitter = std::uint64_t{2 * ClusterClock::tolerance_ms}
                                   << clock_counter_bits;
  const std::uint64_t clock = std::min(now_ms, clock_max >> (clock_counter_bits + 1))
                              << clock_counter_bits;
  if (last_.clock > clock + jitter) last_ = {0, prng_.next()};
  last_.clock = std::max(clock, last_.clock) + 1;
  open_.emplace(last_.writer, last_.clock);
  return last_;
}

Version Versions::version_of(Version stamp, std::uint64_t name_hash, std::uint64_t replaced_clock) {
  if (const auto given = ahead_.find(name_hash); given != ahead_.end())
    replaced_clock = std::max(replaced_clock, given->second);
  if (replaced_clock < stamp.clock) return stamp;
  if (ahead_.size() >= 2 * writes_max) ahead_.erase(ahead_.begin());
  stamp.clock = ahead_[name_hash] = std::min(replaced_clock, clock_max - 1) + 1;
  return stamp;
}

Version Versions::settled() const {
  const auto oldest = open_.lower_bound({last_.writer, 0});
  if (oldest == open_.end() || oldest->first != last_.writer) return last_;
  return {oldest->second - 1, last_.writer};
}

}  // namespace waggle::objects
