// Errors stay values.
#include "base/files/json_text.hpp"

#include <nlohmann/json.hpp>

namespace waggle {
namespace {

/// Must be known before parsing, because an ordered object copies its members recursively.
bool is_nested_too_deep(std::string_view text) {
  constexpr auto levels_max = static_cast<std::ptrdiff_t>(json_depth_max);
  std::ptrdiff_t levels = 0;
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size() && levels <= levels_max; ++at) {
    const char c = text[at];
    if (c == '\\') ++at;
    if (c == '"') is_in_string = !is_in_string;
    if (!is_in_string && (c == '[' || c == '{')) ++levels;
    if (!is_in_string && (c == ']' || c == '}')) --levels;
  }
  return levels > levels_max;
}

}  // namespace

nlohmann::json parse_json(std::string_view text) {
  return nlohmann::json::parse(text, nullptr, false);
}

nlohmann::ordered_json parse_ordered_json(std::string_view text) {
  return nlohmann::ordered_json::parse(is_nested_too_deep(text) ? "" : text, nullptr, false);
}

std::string dump_json(const nlohmann::ordered_json& value, int indent) {
  return value.dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string dump_json(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string json_quoted(std::string_view text) { return dump_json(nlohmann::json(text)); }

}  // namespace waggle
