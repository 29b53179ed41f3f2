// A name is never a path on a disk, but it stands in pin files and logs.
#include "naming/publication_name.hpp"

#include "base/text.hpp"
#include "trees/file_names.hpp"

#include <algorithm>
#include <cctype>

namespace waggle::mirror {

bool PublicationName::is_meant(std::string_view typed) {
  return iequals(trim_pasted(typed).substr(0, scheme.size()), scheme);
}

FileResult<PublicationName> PublicationName::parse(std::string_view typed) {
  constexpr std::size_t name_bytes_max = 200;
  if (!is_meant(typed)) return FileError{"a publication is written waggle://NAME"};
  std::string_view rest = trim_pasted(typed).substr(scheme.size());
  const bool has_version = rest.find('@') != std::string_view::npos;
  std::string_view plain = take_until(rest, '@');
  if (plain.ends_with('/')) plain.remove_suffix(1);
  const auto is_allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("._-+=/").find(c) != std::string_view::npos;
  };
  if (plain.size() > name_bytes_max || !std::ranges::all_of(plain, is_allowed) ||
      !is_safe_path(plain))
    return FileError{
        "a publication's name has up to 200 letters, digits and ._-+= in parts between slashes, as "
        "in waggle://alice/model"};
  PublicationName parsed{std::string(scheme).append(plain)};
  if (!has_version) return parsed;
  std::string digits = to_lower(rest);
  if (digits.starts_with("sha256:")) digits.erase(0, digits.find(':') + 1);
  if (digits.size() < version_digits_min || digits.size() > 64 ||
      !is_lower_hex(digits, digits.size()))
    return FileError{"a version has 12 to 64 hex digits; `waggle ls --names --all` lists them"};
  parsed.version = "sha256:" + digits;
  return parsed;
}

}  // namespace waggle::mirror
