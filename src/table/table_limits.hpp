// The limits of the object table, and what happens at each.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::objects {

struct TableLimits {
  /// Beyond these two, a PUT that adds to them is refused. Other nodes' records are always taken.
  std::uint64_t objects_max = 500'000;
  std::uint64_t memory_bytes_max = 512 * limits::MiB;
  /// Beyond these three, the oldest tombstones are dropped.
  std::uint64_t tombstones_max = 500'000;
  std::uint64_t tombstone_bytes_max = 160 * limits::MiB;
  Duration tombstone_age_max = std::chrono::days(30);
  /// The journal is compacted when it exceeds twice the size of the records by this much.
  std::uint64_t journal_slack_bytes = limits::MiB;
  /// Up to this many members, a node talks to all of them. Beyond, records spread epidemically.
  std::size_t direct_members_max = 64;
};

/// Of one record. A record with more is malformed.
inline constexpr std::size_t holders_max = limits::object_holders_max;
/// A message takes no further record beyond this size. One record alone can be larger.
inline constexpr std::size_t batch_bytes_max = 192 * limits::KiB;
/// Writes under way on one node, as coordinator and as holder. Further ones are refused.
inline constexpr std::size_t writes_max = 4096;

}  // namespace waggle::objects
