// What the nodes know of a Pin or of an entry of kubernetes.preload. A core.
// Design: docs/internals/pins.md. Format: docs/internals/name-records.md.
#pragma once

#include "k8s/label_selector.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// NAMESPACE/NAME/UID, or see preload_key_prefix.
struct PinKey {
  std::string text;
  auto operator<=>(const PinKey&) const = default;

  [[nodiscard]] static PinKey of(const nlohmann::json& pin);
  [[nodiscard]] bool is_preload() const;
  /// Empty for a preload entry.
  [[nodiscard]] std::string namespace_name() const { return text.substr(0, text.find('/')); }
  [[nodiscard]] std::string name() const;
  /// Of the Pin in the API.
  [[nodiscard]] std::string path() const;
  /// The Node's label that says which version it holds.
  [[nodiscard]] std::string label() const;
  /// A Pin in any other namespace than waggle's own has a quota, and none of the node's
  /// credentials.
  [[nodiscard]] bool is_tenant(const std::string& own_namespace) const {
    return !is_preload() && namespace_name() != own_namespace;
  }
};

/// True for a PinKey::label().
[[nodiscard]] bool is_pin_label(std::string_view label);
/// The start of a version, as `waggle ls` prints it.
[[nodiscard]] std::string short_pin_version(std::string_view version);

/// What is fetched, and with whose credentials.
struct PinContent {
  std::string source;  ///< as `waggle warm` takes it
  /// Set if `source` lacks the query of its URL, which may be a signature. It is a hash of the
  /// whole.
  std::string withheld{};
  std::vector<std::string> include{};
  std::vector<std::string> exclude{};
  std::string secret_name{};
  bool operator==(const PinContent&) const = default;

  /// The value of `withheld` for this URL.
  [[nodiscard]] static std::string hash_of(std::string_view source);
};

/// Which nodes hold it.
struct PinPlacement {
  static constexpr std::uint64_t copies_max = 100;
  /// So many nodes beyond `copies` try while others fail. If they fail too, the cause is not in the
  /// nodes.
  static constexpr std::uint64_t spare_holders_max = 8;
  /// With `copies`, the rank_of() each node that should hold it. nullopt: all selected ones.
  using Holders = std::optional<std::set<std::uint64_t>>;

  k8s::LabelSelector selector{};
  Holders holders{};
  bool labels_nodes = false;
  bool operator==(const PinPlacement&) const = default;

  /// Rendezvous hashing.
  [[nodiscard]] static std::uint64_t rank_of(const PinKey& key, const std::string& node);
};

struct PinRecord {
  PinKey key;
  PinContent content;
  PinPlacement placement{};
  std::string created{};  ///< RFC 3339; an older Pin has the first claim to the quota
  std::string version{};  ///< empty for a preload entry: each node takes the current one
  std::uint64_t bytes = 0;
  std::uint64_t generation = 0;  ///< of the Pin, when the version was resolved
  /// The spec is invalid or names other content, so nodes keep what they have and fetch nothing.
  bool is_frozen = false;
  bool operator==(const PinRecord&) const = default;

  /// Stands for the key, the content, the version and, of a preload entry, the generation.
  [[nodiscard]] std::uint64_t stamp() const;
  /// In the pin table.
  [[nodiscard]] std::string owner() const;

  [[nodiscard]] std::string encode() const;
  /// Ignores fields that it does not know.
  [[nodiscard]] static std::optional<PinRecord> decode(PinKey key, std::string_view text);
};
using PinRecordPtr = std::shared_ptr<const PinRecord>;
using WantedPins = std::map<PinKey, PinRecordPtr>;

/// @param list  JSON: names, and objects with name, include and exclude
/// @param run   differs for each start of waggled, which resolves the names anew
/// @return      nullopt if the text is no such list
[[nodiscard]] std::optional<WantedPins> read_preload(std::string_view list, std::uint64_t run);

}  // namespace waggle::node
