// The names of owners in the pin table. An owner is KEY/STAMP: one version of one declared pin.
// Format: docs/internals/cache-format.md.
#pragma once

#include "base/user_text.hpp"

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// How the key of an entry of kubernetes.preload begins. That of a Pin is NAMESPACE/NAME/UID.
inline constexpr std::string_view preload_key_prefix = "/preload/";

[[nodiscard]] inline std::string_view key_of_owner(std::string_view owner) {
  return owner.substr(0, owner.rfind('/'));
}

/// "the Pin ml/qwen"
[[nodiscard]] inline std::string shown_pin_key(std::string_view key) {
  if (key.starts_with(preload_key_prefix)) return "the preload list";
  return "the Pin " + std::string(key.substr(0, key.rfind('/')));
}

[[nodiscard]] inline std::string shown_owners(const std::set<std::string>& owners) {
  std::set<std::string> shown;
  for (const std::string& owner : owners) shown.insert(shown_pin_key(key_of_owner(owner)));
  return comma_list({shown.begin(), shown.end()});
}

}  // namespace waggle::node
