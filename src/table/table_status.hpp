// The figures of one node's object table, for `waggle objects status`.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace waggle::objects {

struct SpaceUsage {
  std::uint64_t objects = 0;
  std::uint64_t bytes = 0;
};

struct TableStatus {
  /// Only spaces that have objects. They include those that the S3 API keeps for itself.
  std::map<std::string, SpaceUsage, std::less<>> spaces;
  std::uint64_t objects = 0;
  std::uint64_t bytes = 0;  ///< of one copy of each object
  std::uint64_t tombstones = 0;
  std::uint64_t objects_max = 0;
  std::uint64_t memory_bytes = 0;  ///< an estimate
  std::uint64_t memory_bytes_max = 0;
  std::uint64_t replicas = 0;       ///< the setting `objects.replicas`
  std::uint64_t replicas_here = 0;  ///< objects whose pieces this node holds
  std::uint64_t bytes_here = 0;
  /// Objects with fewer than `replicas` confirmed copies on live nodes that are not draining.
  std::uint64_t under_replicated = 0;
  std::uint64_t lost = 0;                 ///< those of them of which no live node has a good copy
  std::uint64_t without_live_holder = 0;  ///< those of the lost ones whose holders are all down
  /// Objects whose copies are in fewer zones than they could be, or are more than `replicas`.
  std::uint64_t misplaced = 0;
  bool is_synced = false;
};

struct HandoverStatus {
  enum class State : std::uint8_t { none, running, done, failed };
  State state = State::none;
  std::uint64_t objects = 0;  ///< that this node held at the start
  std::uint64_t bytes = 0;
  std::uint64_t objects_left = 0;
  std::uint64_t bytes_left = 0;
  std::string problem;  ///< why it failed, and what to do
};

}  // namespace waggle::objects
