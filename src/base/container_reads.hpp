// What a run of adjacent reads (see ReadRuns) means if a container makes them.
#pragma once

#include "base/limits.hpp"

#include <algorithm>
#include <cstdint>

namespace waggle {

/// A run ends with its file, and all that was fetched beyond that delays the next read.
[[nodiscard]] constexpr std::uint64_t container_ahead_bytes(std::uint64_t run) {
  return std::min((run - std::min(run, limits::MiB)) / 4, 4 * limits::MiB);
}

/// True if the run that ends at `end` reads the layer in order, and not just one file.
[[nodiscard]] constexpr bool is_layer_scan(std::uint64_t run, std::uint64_t end) {
  return run >= std::max(2 * limits::MiB, end / 2);
}

}  // namespace waggle
