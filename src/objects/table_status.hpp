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
  /// Objects with fewer live holders than `replicas`, including those without any.
  std::uint64_t under_replicated = 0;
  std::uint64_t without_live_holder = 0;
  bool is_synced = false;
};

}  // namespace waggle::objects
