// Kubernetes' label selectors. A core.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace waggle::k8s {

using Labels = std::map<std::string, std::string>;

/// The labels in an object's metadata.
[[nodiscard]] Labels labels_of(const nlohmann::json& object);

/// Without requirements it matches everything.
/// @source  LabelSelector of k8s.io/apimachinery
struct LabelSelector {
  struct Requirement {
    enum class Operator : std::uint8_t { in, not_in, exists, does_not_exist };
    std::string key;
    Operator test = Operator::in;
    std::set<std::string> values{};
    bool operator==(const Requirement&) const = default;
  };
  std::vector<Requirement> requirements;
  bool operator==(const LabelSelector&) const = default;

  /// @param selector  has matchLabels and matchExpressions, or is null
  /// @param problem  set if the result is nullopt
  [[nodiscard]] static std::optional<LabelSelector> parse(const nlohmann::json& selector,
                                                          std::string& problem);
  [[nodiscard]] nlohmann::json to_json() const;
  [[nodiscard]] bool matches(const Labels& labels) const;
};

}  // namespace waggle::k8s
