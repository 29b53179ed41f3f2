// Transient swarms take a blob from its holders for one reader that stores it itself. They keep
// only a window in memory, and they neither claim nor serve. Reasons: docs/internals/cache.md.
#pragma once

#include "base/limits.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/swarm/scope.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::transfer {

/// Only chunks that begin less than this far ahead of the reader are requested.
inline constexpr std::uint64_t transient_ahead_bytes = 8 * limits::MiB;
/// So what lies further than this before an arriving chunk has been read.
inline constexpr std::uint64_t transient_kept_bytes =
    transient_ahead_bytes + limits::http_span_bytes;

/// Both, for a *narrow* window, whose reader must copy its bytes.
inline constexpr std::uint64_t narrow_window_bytes = limits::MiB;
/// Stands before the mode in the origin.
inline constexpr std::string_view narrow_mark = " narrow";

[[nodiscard]] inline bool is_transient(const SwarmKey& key) {
  return mode_of(key.origin) == SwarmMode::transient;
}

[[nodiscard]] inline bool is_narrow(const SwarmKey& key) {
  return key.origin.ends_with(std::string(narrow_mark).append(transient_suffix));
}

}  // namespace waggle::transfer
