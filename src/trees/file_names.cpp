// Control characters are those of ASCII and the C1 range of Unicode.
#include "trees/file_names.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

constexpr std::size_t name_bytes_shown = 300;

/// The length of the control character at the start of UTF-8 text; 0 if there is none.
std::size_t control_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x20 || first == 0x7f) return 1;
  const bool is_c1 = first == 0xc2 && text.size() > 1 && (text[1] & 0xe0) == 0x80;
  return is_c1 ? 2 : 0;
}

}  // namespace

bool is_safe_path(std::string_view path) {
  if (path.empty() || path.ends_with('/')) return false;
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (path[i] == '\\' || control_length(path.substr(i)) > 0) return false;
  }
  while (!path.empty()) {
    const std::string_view segment = take_until(path, '/');
    if (segment.empty() || segment == "." || segment == "..") return false;
  }
  return true;
}

std::string quote_name(std::string_view name) {
  std::string shown = "'";
  while (!name.empty() && (shown.size() < name_bytes_shown || (name.front() & 0xc0) == 0x80)) {
    const std::size_t length = control_length(name);
    if (length == 0) shown += name.front();
    for (std::size_t i = 0; i < length; ++i) shown += "\\x" + to_hex(as_bytes(name.substr(i, 1)));
    name.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return shown + (name.empty() ? "'" : "...'");
}

}  // namespace waggle::mirror
