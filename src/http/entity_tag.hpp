// Compares entity tags (RFC 9110 section 8.8.3). Clients and stores often leave out the quotes.
#pragma once

#include "base/text.hpp"

#include <string_view>

namespace waggle::mirror {

[[nodiscard]] inline std::string_view unquote_etag(std::string_view etag) {
  if (etag.size() < 2 || !etag.starts_with('"') || !etag.ends_with('"')) return etag;
  return etag.substr(1, etag.size() - 2);
}

/// @param list  the value of If-Match or If-None-Match
[[nodiscard]] inline bool lists_etag(std::string_view list, std::string_view etag,
                                     bool accepts_weak) {
  while (!list.empty()) {
    std::string_view item = trim(take_until(list, ','));
    if (accepts_weak && item.starts_with("W/")) item.remove_prefix(2);
    if (item == "*" || (!item.empty() && unquote_etag(item) == unquote_etag(etag))) return true;
  }
  return false;
}

}  // namespace waggle::mirror
