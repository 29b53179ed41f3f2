// Transient swarms take a blob from its holders for one reader that stores it itself. They keep
// only a window in memory, and they neither claim nor serve. Reasons: docs/design/cache.md.
#pragma once

#include "base/limits.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/swarm/scope.hpp"

#include <cstdint>

namespace waggle::transfer {

/// Only chunks that begin less than this far ahead of the reader are requested.
inline constexpr std::uint64_t transient_ahead_bytes = 8 * limits::MiB;
/// So what lies further than this before an arriving chunk has been read.
inline constexpr std::uint64_t transient_kept_bytes =
    transient_ahead_bytes + limits::http_span_bytes;

[[nodiscard]] inline bool is_transient(const SwarmKey& key) {
  return mode_of(key.origin) == SwarmMode::transient;
}

}  // namespace waggle::transfer
