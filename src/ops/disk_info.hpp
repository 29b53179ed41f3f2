// One disk of the cache, as the status, the metrics and `waggle doctor` show it.
#pragma once

#include <cstdint>
#include <string>

namespace waggle::ops {

struct DiskInfo {
  std::string path;
  std::string state = "healthy";
  std::string problem{};
  bool is_listed = true;  ///< false: it is not in cache.disks, but may have content
  std::uint64_t blobs = 0, bytes = 0, free_bytes = 0, total_bytes = 0;
  std::uint64_t device = 0;  ///< 0 if it is unknown
};

}  // namespace waggle::ops
