// Tells from a run of `waggle bench net` what limits the transfer between two nodes.
#pragma once

#include "base/time.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace waggle::node {

struct NetEvidence {
  double rate = 0;  ///< [bytes/s]
  Duration time{};
  /// Of that, with data in the network while the receiver had room for more.
  Duration network_time{};
  std::size_t connections = 1;  ///< that were used most of the time
  std::size_t connections_max = 1;
  std::uint64_t max_upload = 0;
  std::optional<double> disk_rate;
};

/// One of the values of `limit` in api/openapi.yaml.
[[nodiscard]] inline std::string_view net_limit(const NetEvidence& seen) {
  constexpr double near = 0.85;
  constexpr double network_share_min = 0.75;
  if (seen.disk_rate && *seen.disk_rate < near * seen.rate) return "disk";
  if (seen.max_upload > 0 && seen.rate >= near * static_cast<double>(seen.max_upload))
    return "max_upload";
  // Each of them was kept because it raised the rate.
  if (seen.connections > 1 && seen.connections >= seen.connections_max) return "connection";
  if (to_seconds(seen.network_time) < network_share_min * to_seconds(seen.time))
    return "processors";
  if (seen.connections >= seen.connections_max) return "connection";
  // Finding the number of connections takes half a second.
  return seen.time >= std::chrono::seconds(1) ? "link" : "unknown";
}

}  // namespace waggle::node
