// The zone of a Kubernetes Node, from one of its labels.
#pragma once

#include "base/error.hpp"

#include <string>
#include <string_view>

namespace waggle::k8s {

[[nodiscard]] inline std::string node_path(const std::string& name) {
  return "/api/v1/nodes/" + name;
}

/// The request target of a Node. Version 0 lets the API server answer from its cache, as all pods
/// may start at once.
[[nodiscard]] inline std::string node_target(const std::string& name) {
  return node_path(name) + "?resourceVersion=0";
}

/// The label's value, or empty if the Node lacks it. A value that is too long for a zone keeps its
/// start and ends in a hash of the whole, so that different values stay different.
/// @param node  the API's JSON. Errors: K8sError::malformed.
[[nodiscard]] Result<std::string> zone_of_node(std::string_view node, const std::string& label);

}  // namespace waggle::k8s
