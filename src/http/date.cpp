// The C library formats and parses them.
#include "http/date.hpp"

#include "base/text.hpp"

#include <array>
#include <ctime>

namespace waggle::mirror {

constexpr const char* http_date_format = "%a, %d %b %Y %H:%M:%S GMT";

std::string format_date(std::int64_t unix_seconds, const char* format) {
  const auto time = static_cast<std::time_t>(unix_seconds);
  std::tm date{};
  if (::gmtime_r(&time, &date) == nullptr) return {};
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &date)};
}

std::optional<std::int64_t> parse_date(std::string_view text, const char* format) {
  const std::string terminated(text);
  std::tm date{};
  if (::strptime(terminated.c_str(), format, &date) != terminated.c_str() + terminated.size())
    return std::nullopt;
  return ::timegm(&date);
}

std::string http_date(std::int64_t unix_seconds) {
  return format_date(unix_seconds, http_date_format);
}

std::optional<std::int64_t> parse_http_date(std::string_view text) {
  if (text.empty()) return std::nullopt;
  // The three of RFC 9110 section 5.6.7, and other names of UTC that S3 clients send.
  for (const char* format : {http_date_format, "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %d %H:%M:%S %Y",
                             "%a, %d %b %Y %H:%M:%S UTC", "%a, %d %b %Y %H:%M:%S +0000",
                             "%a, %d %b %Y %H:%M:%S -0000"}) {
    if (const auto date = parse_date(trim(text), format)) return date;
  }
  return std::nullopt;
}

}  // namespace waggle::mirror
