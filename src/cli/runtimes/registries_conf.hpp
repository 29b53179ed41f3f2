// registries.conf as podman, CRI-O, buildah and skopeo read it, and the part of policy.json that
// says which registries need signatures.
// Source: containers-registries.conf(5), containers-policy.json(5).
#pragma once

#include "base/files/toml_document.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

/// One [[registry]] table.
struct RegistryEntry {
  std::string prefix;
  std::string location;  ///< empty only with a wildcard prefix: the name is not rewritten
  mirror::TomlValue settings = mirror::TomlValue::object();  ///< all other keys, such as `insecure`
  std::vector<mirror::TomlValue> mirrors;  ///< [[registry.mirror]] tables, in order
  std::string file;                        ///< where it is defined

  [[nodiscard]] bool is_set(std::string_view key) const {
    return mirror::toml_member(settings, key) == true;
  }
  /// The table as TOML text.
  [[nodiscard]] std::string format() const;
};

/// The entries of several files together.
class RegistriesConf {
 public:
  /// Reads the next file, in format 1 or 2. Its entries replace earlier ones with the same prefix.
  /// @return  empty, or what is wrong with the text
  [[nodiscard]] std::string add(const std::string& file, std::string_view text);

  /// The entry that applies to a repository or a part of its name, or null: the longest prefix.
  [[nodiscard]] const RegistryEntry* find(std::string_view name) const;

  /// An entry with the prefix `name` that has the same effect as the configuration has now.
  [[nodiscard]] RegistryEntry entry_for(const std::string& name) const;

  [[nodiscard]] const std::map<std::string, RegistryEntry>& entries() const { return entries_; }
  /// The registries of prefixes and of the search list, without wildcards.
  [[nodiscard]] std::vector<std::string> registries() const;
  /// Every host[:port] that the files mention, also in aliases.
  [[nodiscard]] std::vector<std::string> mentioned_hosts() const;

 private:
  std::map<std::string, RegistryEntry> entries_;  ///< by prefix
  std::vector<std::string> search_;
  std::vector<std::string> alias_targets_;
};

/// How many characters of `name` a prefix or wildcard covers; nullopt if it does not match.
/// As in containers/image, "example.com" also matches "example.com:5000".
[[nodiscard]] std::optional<std::size_t> match_prefix(std::string_view name,
                                                      std::string_view prefix);

/// The host[:port] at the start of a name.
[[nodiscard]] std::string host_part(std::string_view name);

/// True if policy.json demands a signature for some image below `prefix`.
[[nodiscard]] bool needs_signatures(std::string_view policy_json, const std::string& prefix);

}  // namespace waggle::cli
