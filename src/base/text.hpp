// The few text helpers HTTP parsing needs, ASCII only: locales have no say in protocols.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

inline constexpr std::string_view utf8_byte_order_mark = "\xEF\xBB\xBF";

[[nodiscard]] constexpr char ascii_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
[[nodiscard]] std::string to_lower(std::string_view text);
[[nodiscard]] bool iequals(std::string_view a, std::string_view b);
/// Without spaces and tabs at both ends (HTTP's OWS).
[[nodiscard]] std::string_view trim(std::string_view text);
/// Without what copying adds at both ends: blanks, line ends, no-break spaces, byte order marks.
[[nodiscard]] std::string_view trim_pasted(std::string_view text);
/// Without the blanks and the pair of straight or typographic quotes around it.
[[nodiscard]] std::string_view unwrapped(std::string_view text);
/// Removes and returns the text before the first `separator`, or all of it.
std::string_view take_until(std::string_view& text, char separator);
/// RFC 9110 section 5.6.2: may stand in a token.
[[nodiscard]] bool is_token_char(char c);
/// True for exactly `digits` lower-case hex digits.
[[nodiscard]] bool is_lower_hex(std::string_view text, std::size_t digits);
/// Decimal digits only, within 64 bits; false otherwise.
[[nodiscard]] bool parse_decimal(std::string_view text, unsigned long long& value);
/// `*` matches any text, `?` one character, the rest itself, case-insensitive. Cost O(text *
/// pattern).
[[nodiscard]] bool glob_matches(std::string_view pattern, std::string_view text);
/// The parts between the separators, empty ones too: always at least one.
[[nodiscard]] std::vector<std::string_view> split_at(std::string_view text, char separator);
[[nodiscard]] std::string without_final_slashes(std::string_view text);
/// Replaces each %XX by its byte. Any other % stays, where Boost.URL would refuse the text.
[[nodiscard]] std::string percent_decoded(std::string_view text);
/// The request line and the fields Host and User-Agent, each with its line end.
[[nodiscard]] std::string request_start(const std::string& method, const std::string& target,
                                        const std::string& host, const std::string& user_agent);

}  // namespace waggle::mirror
