// Converts toml++'s tree. JSON's syntax for strings, numbers and booleans is also valid TOML.
#include "http/auth/toml_document.hpp"

#include "http/text.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <sstream>
#include <vector>

namespace waggle::mirror {
namespace {

TomlValue to_value(const toml::node& node) {
  if (const auto* table = node.as_table()) {
    std::vector<const toml::key*> keys;
    for (const auto& [key, value] : *table) keys.push_back(&key);
    std::sort(keys.begin(), keys.end(), [](const toml::key* a, const toml::key* b) {
      return a->source().begin < b->source().begin;
    });
    TomlValue object = TomlValue::object();
    for (const auto* key : keys) object[std::string(key->str())] = to_value(*table->get(*key));
    return object;
  }
  if (const auto* array = node.as_array()) {
    TomlValue items = TomlValue::array();
    for (const auto& item : *array) items.push_back(to_value(item));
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

}  // namespace

TomlDocument parse_toml(std::string_view text) {
  TomlDocument document;
  try {
    const toml::table table = toml::parse(text);
    document.root = to_value(table);
    for (const auto& [name, node] : table) {
      if (!node.is_table()) continue;
      for (const auto& [key, value] : *node.as_table())
        document.lines[{std::string(name.str()), std::string(key.str())}] = key.source().begin.line;
    }
  } catch (const toml::parse_error& error) {
    document.problem = "line " + std::to_string(error.source().begin.line) + ": " +
                       std::string(error.description());
  }
  return document;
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
  if (!value.is_structured())
    return value.dump(-1, ' ', false, TomlValue::error_handler_t::replace);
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
