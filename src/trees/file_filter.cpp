// Patterns match characters of UTF-8 text, not bytes.
#include "trees/file_filter.hpp"

#include <algorithm>
#include <optional>

namespace waggle::mirror {
namespace {

/// One number for each character of UTF-8 text, in the order of the code points.
std::u32string characters_of(std::string_view text) {
  std::u32string characters;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0U) == 0x80 && !characters.empty()) {
      characters.back() = (characters.back() << 8U) | byte;
    } else {
      characters.push_back(byte);
    }
  }
  return characters;
}

/// Matches the character, "?" or "[...]" at the start of `pattern`.
/// @return its length, or 0 if it does not match `c`
std::size_t match_character(std::u32string_view pattern, char32_t c) {
  const bool is_negated = pattern.starts_with(U"[!");
  const std::size_t first = is_negated ? 2 : 1;
  const std::size_t end = pattern.find(U']', first + 1);
  if (pattern.front() != U'[' || end == std::u32string_view::npos)
    return pattern.front() == U'?' || pattern.front() == c ? 1 : 0;
  bool is_listed = false;
  for (std::size_t i = first; i < end; ++i) {
    const char32_t low = pattern[i];
    if (i + 2 < end && pattern[i + 1] == U'-') i += 2;
    is_listed = is_listed || (low <= c && c <= pattern[i]);
  }
  return is_listed != is_negated ? end + 1 : 0;
}

/// Cost O(text * pattern): only the last `*` is ever retried.
bool fnmatch_matches(std::u32string_view pattern, std::u32string_view text) {
  std::optional<std::u32string_view> after_star;
  std::u32string_view retry;
  while (!text.empty()) {
    if (pattern.starts_with(U'*')) {
      pattern.remove_prefix(1);
      after_star = pattern;
      retry = text;
    } else if (const std::size_t length = pattern.empty() ? 0 : match_character(pattern, text[0])) {
      pattern.remove_prefix(length);
      text.remove_prefix(1);
    } else if (after_star) {
      pattern = *after_star;
      retry.remove_prefix(1);
      text = retry;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of(U'*') == std::u32string_view::npos;
}

}  // namespace

bool FileFilter::accepts(std::string_view path) const {
  const std::u32string text = characters_of(path);
  const auto matches = [&text](std::string pattern) {
    std::ranges::replace(pattern, '\\', '/');
    return fnmatch_matches(characters_of(pattern.ends_with('/') ? pattern + "*" : pattern), text);
  };
  return (include.empty() || std::ranges::any_of(include, matches)) &&
         std::ranges::none_of(exclude, matches);
}

}  // namespace waggle::mirror
