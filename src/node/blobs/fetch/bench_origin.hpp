// Tells the transfers of `waggle bench net` from clients' downloads. They save no upstream traffic,
// so they are not counted as bytes from peers, and they are not logged as downloads.
#pragma once

#include <string_view>

namespace waggle::node {

inline constexpr std::string_view bench_origin = "bench://net:0";

/// @param origin  content::Origin::id(), or the origin of a swarm's key
[[nodiscard]] inline bool is_bench_origin(std::string_view origin) {
  return origin.starts_with(bench_origin);
}

}  // namespace waggle::node
