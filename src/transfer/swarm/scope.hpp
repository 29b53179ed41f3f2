// The origin in a swarm's key is a server, optionally followed by a scope and a mode. The scope
// limits where the bytes may come from, and swarms of different scopes exchange nothing. Reasons:
// docs/internals/security.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::transfer {

inline constexpr std::string_view scope_separator = " @";
/// Begins the scope of a swarm that takes only what one place has supplied; its key follows.
inline constexpr std::string_view place_scope_prefix = "place:";

/// The origin without scope and mode. Connection limits, permits and pauses belong to this.
[[nodiscard]] inline std::string server_of(std::string_view origin) {
  return std::string(origin.substr(0, origin.find(' ')));
}

/// Empty if the origin has none.
[[nodiscard]] inline std::string_view scope_of(std::string_view origin) {
  const std::size_t separator = origin.find(scope_separator);
  if (separator == std::string_view::npos) return {};
  origin.remove_prefix(separator + scope_separator.size());
  return origin.substr(0, origin.find(' '));
}

/// Such a swarm ignores the content index, which does not say who supplied a blob.
[[nodiscard]] inline bool is_isolated(std::string_view origin) {
  return scope_of(origin).starts_with(place_scope_prefix);
}

/// The scope if it is that of one place, else empty. Wrong bytes count against this scope only, so
/// that nobody can disturb other callers by naming a server that sends them.
[[nodiscard]] inline std::string_view isolation_of(std::string_view origin) {
  return is_isolated(origin) ? scope_of(origin) : std::string_view();
}

/// Gives a swarm its own key. Holders serve a blob under any origin, while wanters and claims of
/// other modes do not meet the swarm.
enum class SwarmMode : std::uint8_t {
  normal,
  transient,  ///< see transient.hpp
  recovery,   ///< the claims after a digest mismatch
  /// The key's digest is a stand-in, and the real one is whatever the attested chunks hash to.
  /// Reasons: docs/internals/objects.md.
  provisional,
};
inline constexpr std::string_view provisional_suffix = " provisional";
inline constexpr std::string_view transient_suffix = " transient";
inline constexpr std::string_view recovery_suffix = " again";

[[nodiscard]] inline std::string with_mode(std::string origin, SwarmMode mode) {
  if (mode == SwarmMode::transient) origin += transient_suffix;
  if (mode == SwarmMode::recovery) origin += recovery_suffix;
  if (mode == SwarmMode::provisional) origin += provisional_suffix;
  return origin;
}

[[nodiscard]] inline SwarmMode mode_of(std::string_view origin) {
  if (origin.ends_with(transient_suffix)) return SwarmMode::transient;
  if (origin.ends_with(provisional_suffix)) return SwarmMode::provisional;
  return origin.ends_with(recovery_suffix) ? SwarmMode::recovery : SwarmMode::normal;
}

[[nodiscard]] inline bool is_provisional(std::string_view origin) {
  return mode_of(origin) == SwarmMode::provisional;
}

}  // namespace waggle::transfer
