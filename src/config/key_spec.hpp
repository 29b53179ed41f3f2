// How one key of the configuration takes its value. Each function here binds a kind of value to
// the field that receives it; config.cpp lists the keys.
#pragma once

#include "config/config.hpp"
#include "config/yaml_document.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

struct KeySpec {
  enum class Shape : std::uint8_t {
    scalar,  ///< an empty value leaves the field as it is
    text,    ///< a scalar that may be empty
    list,
    map,
    entries,  ///< a map whose entries have the keys below KEY.NAME
  };
  Shape shape = Shape::scalar;
  /// Returns what is wrong with the value.
  std::function<std::optional<std::string>(const YamlNode&)> set;
  /// Returns the field's value as text. Empty for `entries`.
  std::function<std::string()> get{};
};

/// The keys by dotted path. Those below `registry_fields` write to `registry`, and likewise for
/// `bucket` and `grant`.
struct KeyTable {
  static constexpr const char* registry_fields = "upstream.registries.NAME";
  static constexpr const char* bucket_fields = "objects.buckets.NAME";
  static constexpr const char* grant_fields = "objects.grants.NAME";
  /// Whether the key is, or lies below, one entry of such a map.
  [[nodiscard]] static bool is_in_entry(const std::string& key) {
    return key.starts_with(registry_fields) || key.starts_with(bucket_fields) ||
           key.starts_with(grant_fields);
  }
  std::map<std::string, KeySpec> keys;
  RegistryConfig registry;
  BucketConfig bucket;
  GrantConfig grant;
};

/// A field must outlive its KeySpec.
namespace key_kind {

using TypedPaths = std::map<std::string, std::string>;  ///< see ConfigResult::typed_paths

[[nodiscard]] KeySpec text(std::string& field);
/// Keeps blanks and quotes.
[[nodiscard]] KeySpec exact_text(std::string& field);
[[nodiscard]] KeySpec path(std::string& field, TypedPaths& typed);
/// An http or https URL; https is the default scheme.
[[nodiscard]] KeySpec url(std::string& field);
[[nodiscard]] KeySpec choice(std::string& field, std::vector<std::string> allowed);
[[nodiscard]] KeySpec size(std::uint64_t& field);
[[nodiscard]] KeySpec size_or_percent(SizeOrPercent& field);
[[nodiscard]] KeySpec rate(std::uint64_t& field);
[[nodiscard]] KeySpec count(std::uint64_t& field);
[[nodiscard]] KeySpec duration(Duration& field);
/// nullopt for "never".
[[nodiscard]] KeySpec duration_or_never(std::optional<Duration>& field);
[[nodiscard]] KeySpec flag(bool& field);
/// A list or a scalar; each item is split further by split_items().
[[nodiscard]] KeySpec words(std::vector<std::string>& field);
/// The same, but a comma inside brackets separates nothing.
[[nodiscard]] KeySpec host_lists(std::vector<std::string>& field);
/// A list or a scalar. A path may hold commas and blanks, so an item is split only if every part
/// is an absolute path.
[[nodiscard]] KeySpec paths(std::vector<std::string>& field, TypedPaths& typed);
/// A list whose items are never split, or one item without a comma.
[[nodiscard]] KeySpec texts(std::vector<std::string>& field);
[[nodiscard]] KeySpec text_map(std::map<std::string, std::string>& field);

}  // namespace key_kind
}  // namespace waggle::node
