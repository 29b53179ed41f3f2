// Byte order marks, UTF-16 (RFC 2781) and line ends.
#include "base/user_text.hpp"

#include "base/bytes.hpp"

#include <boost/locale/utf.hpp>

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>

namespace waggle {
namespace {

constexpr std::uint32_t replacement_character = 0xfffd;

void append_utf8(std::string& out, std::uint32_t code_point) {
  boost::locale::utf::utf_traits<char>::encode(code_point, std::back_inserter(out));
}

std::string utf16_to_utf8(std::string_view bytes, bool big_endian) {
  const std::size_t unit_count = bytes.size() / 2;
  const auto unit = [&](std::size_t index) -> std::uint32_t {
    const std::uint32_t first = static_cast<unsigned char>(bytes[2 * index]);
    const std::uint32_t second = static_cast<unsigned char>(bytes[2 * index + 1]);
    return big_endian ? (first << 8U) | second : (second << 8U) | first;
  };
  std::string out;
  for (std::size_t index = 0; index < unit_count; ++index) {
    std::uint32_t code_point = unit(index);
    if ((code_point & 0xfc00U) == 0xd800 && index + 1 < unit_count &&
        (unit(index + 1) & 0xfc00U) == 0xdc00) {
      code_point = 0x10000 + ((code_point & 0x3ffU) << 10U) + (unit(++index) & 0x3ffU);
    } else if ((code_point & 0xf800U) == 0xd800) {
      code_point = replacement_character;
    }
    append_utf8(out, code_point);
  }
  if (bytes.size() % 2 != 0) append_utf8(out, replacement_character);
  return out;
}

std::string with_lf_line_ends(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  char previous = 0;
  for (const char c : text) {
    if (c != '\n' || previous != '\r') out += c == '\r' ? '\n' : c;
    previous = c;
  }
  return out;
}

bool is_printable(std::uint32_t code_point) {
  const auto is_in = [&](std::uint32_t first, std::uint32_t last) {
    return code_point >= first && code_point <= last;
  };
  return is_in(0x20, 0x10ffff) && !is_in(0x7f, 0x9f) && !is_in(0x2028, 0x202e) &&
         !is_in(0x2066, 0x2069);
}

}  // namespace

std::string printable_text(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const char* end = text.data();
    // Broken UTF-8 decodes to a value above the last code point.
    if (is_printable(boost::locale::utf::utf_traits<char>::decode(end, end + text.size()))) {
      out.append(text.data(), end);
      text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    } else {
      out += "\\x" + to_hex(as_bytes(text.substr(0, 1)));
      text.remove_prefix(1);
    }
  }
  return out;
}

std::string decode_user_text(std::string_view bytes) {
  const bool big_endian = bytes.starts_with("\xfe\xff");
  if (big_endian || bytes.starts_with("\xff\xfe"))
    return with_lf_line_ends(utf16_to_utf8(bytes.substr(2), big_endian));
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  return with_lf_line_ends(bytes);
}

std::string format_bytes(std::uint64_t bytes, UnitStyle style) {
  constexpr std::array<const char*, 4> units = {" KiB", " MiB", " GiB", " TiB"};
  if (style == UnitStyle::fixed) return std::to_string(bytes >> 20U) + " MiB";
  if (bytes < 1024) return std::to_string(bytes) + " B";
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit) value /= 1024;
  std::array<char, 16> digits{};
  char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value,
                                  std::chars_format::fixed, 1)
                        .ptr;
  return std::string(digits.data(), end) + units.at(unit);
}

std::string format_seconds(double seconds, UnitStyle style) {
  if (style == UnitStyle::fixed) return std::to_string(static_cast<std::int64_t>(seconds)) + " s";
  const auto whole = static_cast<std::uint64_t>(seconds);
  const auto two_units = [](std::uint64_t large, char large_unit, std::uint64_t small,
                            char small_unit) {
    return std::to_string(large) + large_unit + (small < 10 ? "0" : "") + std::to_string(small) +
           small_unit;
  };
  if (whole < 60) return std::to_string(whole) + "s";
  if (whole < 3600) return two_units(whole / 60, 'm', whole % 60, 's');
  if (whole < 86400) return two_units(whole / 3600, 'h', whole / 60 % 60, 'm');
  return two_units(whole / 86400, 'd', whole / 3600 % 24, 'h');
}

std::string comma_list(const std::vector<std::string>& items, std::size_t shown_max) {
  std::string text;
  for (std::size_t i = 0; i < items.size() && i < shown_max; ++i)
    text += (i == 0 ? "" : ", ") + items[i];
  if (items.size() > shown_max)
    text += " and " + std::to_string(items.size() - shown_max) + " more";
  return text;
}

}  // namespace waggle
