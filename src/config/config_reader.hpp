// Walks a YAML tree along the table of keys: finds the key that each name spells, hands it its
// value, and notes unknown and repeated keys.
#pragma once

#include "config/config.hpp"
#include "config/key_spec.hpp"
#include "config/yaml_document.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace waggle::node {

/// Reads one source: the file, or one environment variable.
class ConfigReader {
 public:
  /// Reading stops after this many errors.
  static constexpr std::size_t errors_max = 50;

  /// @param table, result  must outlive the reader
  /// @param source         the file's name, or "env NAME"
  /// @param has_lines      places are "source:line"
  ConfigReader(KeyTable& table, ConfigResult& result, std::string source, bool has_lines);

  /// @param key  a key of the table, a group of keys such as "cache.containerd", or "" for all
  void read(const std::string& key, const YamlNode& value) { read({key, key}, value.line, value); }

 private:
  struct Path {
    std::string key;    ///< in the table
    std::string shown;  ///< the same with the entry's name in place of NAME
  };

  void read(const Path& path, int line, const YamlNode& value);
  void read_group(const Path& path, const YamlNode& map);
  /// Reads each entry of `map` into `entries`, by way of `scratch`, to which its keys write.
  template <typename Entry>
  void read_entries(const std::string& key, const YamlNode& map,
                    std::map<std::string, Entry>& entries, Entry& scratch);
  void read_value(const Path& path, int line, const YamlNode& value);
  void note_unknown(const Path& parent, const YamlNode::Entry& entry);
  [[nodiscard]] std::string place(int line) const;

  KeyTable& table_;
  ConfigResult& result_;
  std::string source_;
  bool has_lines_;
  std::map<std::string, std::string> spellings_;  ///< folded -> key or group of the table
  std::map<std::string, int> lines_;              ///< where this source has set each key
};

}  // namespace waggle::node
