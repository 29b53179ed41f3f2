// Dates in headers, always in UTC.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// @param format  as for strftime
[[nodiscard]] std::string format_date(std::int64_t unix_seconds, const char* format);
[[nodiscard]] std::optional<std::int64_t> parse_date(std::string_view text, const char* format);
/// "Sun, 06 Nov 1994 08:49:37 GMT".
[[nodiscard]] std::string http_date(std::int64_t unix_seconds);
[[nodiscard]] std::optional<std::int64_t> parse_http_date(std::string_view text);

}  // namespace waggle::mirror
