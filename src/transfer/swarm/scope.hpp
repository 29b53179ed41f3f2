// The scope of a swarm follows the server in its key's origin, and limits where its bytes may come
// from. Swarms of different scopes exchange nothing. Reasons: docs/design/security.md.
#pragma once

#include <string>
#include <string_view>

namespace waggle::transfer {

inline constexpr std::string_view scope_separator = " @";
/// Begins the scope of a swarm that takes only what one place has supplied; its key follows.
inline constexpr std::string_view place_scope_prefix = "place:";

/// The origin without its scope. Connection limits, permits and pauses belong to this.
[[nodiscard]] inline std::string server_of(std::string_view origin) {
  return std::string(origin.substr(0, origin.find(scope_separator)));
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

}  // namespace waggle::transfer
