// Widths are those of {fmt}, which also pads the cells of tables.
#include "cli/terminal/terminal_text.hpp"

#include "base/files/json_text.hpp"
#include "base/user_text.hpp"

#include <fmt/format.h>
#include <boost/locale/utf.hpp>

#include <algorithm>
#include <utility>

namespace waggle::cli {
namespace {

/// Removes and returns the first character. @pre `text` is not empty
std::string_view take_character(std::string_view& text) {
  std::size_t size = 1;
  while (size < text.size() && boost::locale::utf::utf_traits<char>::is_trail(text[size])) ++size;
  const std::string_view character = text.substr(0, size);
  text.remove_prefix(size);
  return character;
}

}  // namespace

std::string printable_lines(std::string_view text) {
  std::string shown;
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    shown += printable_text(text.substr(0, end)) + "\n";
    text.remove_prefix(end + 1);
  }
  return shown + printable_text(text);
}

void make_printable(nlohmann::ordered_json& value) {
  if (value.is_string()) {
    value = printable_text(value.get_ref<const std::string&>());
  } else if (value.is_array()) {
    for (auto& element : value) make_printable(element);
  } else if (value.is_object()) {
    auto object = nlohmann::ordered_json::object();
    for (const auto& member : value.items()) {
      make_printable(member.value());
      object[printable_text(member.key())] = std::move(member.value());
    }
    value = std::move(object);
  }
}

std::string json_text(const nlohmann::ordered_json& value, int indent) {
  const std::string dumped = dump_json(value, indent);
  std::string text;
  // dump() has escaped C0; the other control characters can only stand inside strings.
  for (std::string_view rest = dumped; !rest.empty();) {
    const std::string_view character = take_character(rest);
    if (static_cast<unsigned char>(character[0]) < 0x7f || printable_text(character) == character) {
      text += character;
      continue;
    }
    const char* first = character.data();
    const auto code = boost::locale::utf::utf_traits<char>::decode_valid(first);
    text += fmt::format("\\u{:04x}", static_cast<unsigned>(code));
  }
  return text;
}

std::size_t display_width(std::string_view text) {
  const std::size_t field = text.size() + 1;  // no character is wider than its bytes
  const std::size_t padding = fmt::formatted_size("{:{}}", text, field) - text.size();
  return field - padding;
}

std::string cut_to_width(std::string_view text, std::size_t columns) {
  if (text.size() <= columns) return std::string(text);
  std::string kept;
  for (std::size_t width = 0; !text.empty();) {
    const std::string_view character = take_character(text);
    width += display_width(character);
    if (width > columns) break;
    kept += character;
  }
  return kept;
}

std::string shorten_to_width(std::string_view text, std::size_t columns) {
  constexpr std::string_view ellipsis = "...";
  std::size_t width = display_width(text);
  if (width <= columns || columns <= ellipsis.size()) return cut_to_width(text, columns);
  // The end of a name (the file, the tag) says more than its beginning.
  const std::string head = cut_to_width(text, (columns - ellipsis.size()) / 3).append(ellipsis);
  const std::size_t tail_columns = columns - display_width(head);
  while (width > tail_columns && !text.empty())
    width -= std::min(width, display_width(take_character(text)));
  return head + std::string(text);
}

}  // namespace waggle::cli
