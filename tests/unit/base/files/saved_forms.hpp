// One ASCII text as different editors save it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace waggle::test {

inline std::string with_line_ends(std::string_view text, std::string_view line_end) {
  std::string saved;
  for (const char c : text) saved += c == '\n' ? std::string(line_end) : std::string(1, c);
  return saved;
}

inline std::string in_utf16(std::string_view text, bool big_endian = false) {
  std::string saved = big_endian ? "\xFE\xFF" : "\xFF\xFE";
  for (const char c : text) saved += big_endian ? std::string{'\0', c} : std::string{c, '\0'};
  return saved;
}

/// The text itself, then with a byte order mark, CRLF, CR, and in both kinds of UTF-16.
inline std::vector<std::string> saved_forms(const std::string& text) {
  return {text,
          "\xEF\xBB\xBF" + text,
          with_line_ends(text, "\r\n"),
          with_line_ends(text, "\r"),
          in_utf16(with_line_ends(text, "\r\n")),
          in_utf16(text, true)};
}

}  // namespace waggle::test
