// TOML files of other programs as JSON values, and values back as TOML text. toml++ parses; its
// exceptions and types end in the .cpp file.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::mirror {

using TomlValue = nlohmann::ordered_json;

/// The most parts of a dotted key, and the most open brackets. Parsing and copying recurse.
inline constexpr std::size_t toml_depth_max = 32;

/// Where a value and its members stand in the file.
struct TomlLines {
  std::string key;
  std::size_t line = 0;            ///< from 1
  std::vector<TomlLines> members;  ///< of a table or an array, in the value's order

  /// Matches keys as toml_member does; line 0 if there is no such member.
  [[nodiscard]] const TomlLines& of(std::string_view name) const;
};

struct TomlDocument {
  TomlValue root = TomlValue::object();  ///< keys in the order of the file; dates become strings
  TomlLines lines;
  std::string problem;  ///< not empty: a syntax error, "line 3: ..."; `root` is empty then
};
/// Parses UTF-8 with LF or CRLF line ends and an optional byte order mark.
[[nodiscard]] TomlDocument parse_toml(std::string_view text);
/// Also takes UTF-16, CR line ends, and bytes that are not UTF-8, which become U+FFFD.
[[nodiscard]] TomlDocument parse_saved_toml(std::string_view bytes);

enum class TomlType : std::uint8_t { string, boolean, integer, table, strings, tables };
/// "line 3: insecure is not true or false" for the first of the keys that is set to another type;
/// else "". @param lines  those of `table`
[[nodiscard]] std::string toml_type_problem(
    const TomlValue& table, const TomlLines& lines,
    std::initializer_list<std::pair<std::string_view, TomlType>> keys);

/// Returns table[key], or null when `table` is not a table or lacks the key. Like the Go decoders
/// of containerd and podman, it accepts the key in another case.
[[nodiscard]] const TomlValue& toml_member(const TomlValue& table, std::string_view key);

/// Returns table[key] if it is a string, else "".
[[nodiscard]] std::string toml_string(const TomlValue& table, std::string_view key);

/// Formats a value on one line; tables become inline tables.
[[nodiscard]] std::string format_toml(const TomlValue& value);

/// Formats `key = value` and a newline, quoting the key if TOML requires it.
[[nodiscard]] std::string format_toml_line(const std::string& key, const TomlValue& value);

}  // namespace waggle::mirror
