// TOML files of other programs as JSON values, and values back as TOML text. toml++ parses; its
// exceptions and types end in the .cpp file.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::mirror {

using TomlValue = nlohmann::ordered_json;

struct TomlDocument {
  TomlValue root = TomlValue::object();  ///< keys in the order of the file; dates become strings
  /// The line, from 1, of each key in a top-level table, by (table, key).
  std::map<std::pair<std::string, std::string>, std::size_t> lines;
  std::string problem;  ///< not empty: a syntax error, "line 3: ..."; `root` is empty then
};
[[nodiscard]] TomlDocument parse_toml(std::string_view text);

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
