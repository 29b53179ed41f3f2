// Converts toml++'s tree. JSON's syntax for strings, numbers and booleans is also valid TOML.
#include "base/files/toml_document.hpp"

#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"

// toml++ 3.3 asserts on input such as "[=", which it reports as a syntax error a few lines later.
// With NDEBUG it would turn those assertions into assumptions.
#undef NDEBUG
#define TOML_ASSERT(expression) static_assert(true)  // NOLINT(cppcoreguidelines-macro-usage)
#include <toml++/toml.h>

#include <algorithm>
#include <sstream>
#include <vector>

namespace waggle::mirror {
namespace {

TomlValue to_value(const toml::node& node, TomlLines& lines) {
  if (const auto* table = node.as_table()) {
    std::vector<const toml::key*> keys;
    for (const auto& [key, value] : *table) keys.push_back(&key);
    std::sort(keys.begin(), keys.end(), [](const toml::key* a, const toml::key* b) {
      return a->source().begin < b->source().begin;
    });
    TomlValue object = TomlValue::object();
    auto& members = object.get_ref<TomlValue::object_t&>();
    members.reserve(keys.size());
    for (const auto* key : keys) {
      lines.members.push_back({std::string(key->str()), key->source().begin.line, {}});
      members.emplace_back(std::string(key->str()),
                           to_value(*table->get(*key), lines.members.back()));
    }
    return object;
  }
  if (const auto* array = node.as_array()) {
    TomlValue items = TomlValue::array();
    for (const auto& item : *array) {
      lines.members.push_back({{}, item.source().begin.line, {}});
      items.push_back(to_value(item, lines.members.back()));
    }
    return items;
  }
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* flag = node.as_boolean()) return flag->get();
  if (const auto* number = node.as_integer()) return number->get();
  if (const auto* number = node.as_floating_point()) return number->get();
  std::ostringstream date;
  date << toml::node_view<const toml::node>(node);
  return date.str();
}

std::string format_key(const std::string& key) {
  const bool is_bare = !key.empty() && std::all_of(key.begin(), key.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  });
  return is_bare ? key : format_toml(key);
}

bool is_ascii_byte(char c) { return static_cast<unsigned char>(c) < 0x80; }

/// The offset of the last character of the string that starts at `at`.
std::size_t string_end(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string triple(3, quote);
  const std::string mark = text.substr(at).starts_with(triple) ? triple : std::string(1, quote);
  for (at += mark.size(); at < text.size() && !text.substr(at).starts_with(mark); ++at) {
    if (quote == '"' && text[at] == '\\') ++at;
  }
  return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
}

/// The offset of the first character outside strings and comments that is not ASCII, or that nests
/// deeper than toml_depth_max; else npos.
std::size_t find_refused_character(std::string_view text) {
  std::size_t brackets = 0;
  std::size_t dots = 0;
  const std::size_t first =
      text.starts_with(utf8_byte_order_mark) ? utf8_byte_order_mark.size() : 0;
  for (std::size_t at = first; at < text.size(); ++at) {
    const char c = text[at];
    if (!is_ascii_byte(c)) return at;
    if (c == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (c == '"' || c == '\'') at = string_end(text, at);
    if (c == '[' || c == '{') ++brackets;
    if ((c == ']' || c == '}') && brackets > 0) --brackets;
    if (c == '.') ++dots;
    if (c == '=' || c == ',' || c == '\n') dots = 0;
    if (brackets > toml_depth_max || dots >= toml_depth_max) return at;
  }
  return std::string_view::npos;
}

/// What toml++ would report in obscure words, or not survive.
std::string form_problem(std::string_view text) {
  const auto problem_at = [text](std::size_t offset, const std::string& cause) {
    return "line " + std::to_string(1 + std::ranges::count(text.substr(0, offset), '\n')) + ": " +
           cause;
  };
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return problem_at(0, "the file is in UTF-16; save it as UTF-8");
  if (const auto at = text.find('\0'); at != std::string_view::npos)
    return problem_at(at, "a NUL byte; save the file as UTF-8");
  for (auto at = text.find('\r'); at != std::string_view::npos; at = text.find('\r', at + 1)) {
    if (!text.substr(at).starts_with("\r\n"))
      return problem_at(at, "the line ends with CR alone; save the file with LF line ends");
  }
  const auto at = find_refused_character(text);
  if (at == std::string_view::npos) return {};
  if (!is_ascii_byte(text[at]))
    return problem_at(at, "a character outside ASCII, such as a curly quote or a no-break space");
  return problem_at(
      at, "nested deeper than the limit of " + std::to_string(toml_depth_max) + " levels");
}

/// What a value of this type would be, if `value` is none; else "".
std::string_view unmet_type(const TomlValue& value, TomlType type) {
  const auto is_list_of = [&value](TomlValue::value_t item_type) {
    return value.is_array() && std::all_of(value.begin(), value.end(), [&](const TomlValue& item) {
             return item.type() == item_type;
           });
  };
  switch (type) {
    case TomlType::string:
      return value.is_string() ? "" : "a string in quotes";
    case TomlType::boolean:
      return value.is_boolean() ? "" : "true or false";
    case TomlType::integer:
      return value.is_number_integer() ? "" : "a whole number without quotes";
    case TomlType::table:
      return value.is_object() ? "" : "a table";
    case TomlType::strings:
      return is_list_of(TomlValue::value_t::string) ? "" : "a list of strings";
    case TomlType::tables:
      break;
  }
  return is_list_of(TomlValue::value_t::object) ? "" : "a list of tables, written in [[ ]]";
}

}  // namespace

const TomlLines& TomlLines::of(std::string_view name) const {
  static const TomlLines absent;
  for (const TomlLines& member : members) {
    if (iequals(member.key, name)) return member;
  }
  return absent;
}

TomlDocument parse_toml(std::string_view text) {
  TomlDocument document;
  document.problem = form_problem(text);
  if (!document.problem.empty()) return document;
  try {
    document.root = to_value(toml::parse(text), document.lines);
  } catch (const toml::parse_error& error) {
    document.problem = "line " + std::to_string(error.source().begin.line) + ": " +
                       std::string(error.description());
  }
  return document;
}

TomlDocument parse_saved_toml(std::string_view bytes) {
  // The round trip through a JSON string replaces what is not UTF-8.
  const std::string quoted = format_toml(decode_user_text(bytes));
  return parse_toml(TomlValue::parse(quoted).get<std::string>());
}

std::string toml_type_problem(const TomlValue& table, const TomlLines& lines,
                              std::initializer_list<std::pair<std::string_view, TomlType>> keys) {
  for (const auto& [key, type] : keys) {
    const TomlValue& value = toml_member(table, key);
    if (value.is_null() || unmet_type(value, type).empty()) continue;
    return "line " + std::to_string(lines.of(key).line) + ": " + std::string(key) + " is not " +
           std::string(unmet_type(value, type));
  }
  return {};
}

const TomlValue& toml_member(const TomlValue& table, std::string_view key) {
  static const TomlValue absent;
  if (!table.is_object()) return absent;
  for (auto it = table.begin(); it != table.end(); ++it) {
    if (iequals(it.key(), key)) return *it;
  }
  return absent;
}

std::string toml_string(const TomlValue& table, std::string_view key) {
  const auto& value = toml_member(table, key);
  return value.is_string() ? value.get<std::string>() : std::string();
}

std::string format_toml(const TomlValue& value) {
  if (!value.is_structured()) return dump_json(value);
  std::string items;
  for (auto it = value.begin(); it != value.end(); ++it) {
    if (!items.empty()) items += ", ";
    if (value.is_object()) items += format_key(it.key()) + " = ";
    items += format_toml(*it);
  }
  return value.is_object() ? "{" + items + "}" : "[" + items + "]";
}

std::string format_toml_line(const std::string& key, const TomlValue& value) {
  return format_key(key) + " = " + format_toml(value) + "\n";
}

}  // namespace waggle::mirror
