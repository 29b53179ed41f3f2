// Paths of the Kubernetes core API.
#pragma once

#include <string>

namespace waggle::k8s {

inline constexpr const char* nodes_path = "/api/v1/nodes";

[[nodiscard]] inline std::string secret_path(const std::string& space, const std::string& name) {
  return "/api/v1/namespaces/" + space + "/secrets/" + name;
}

}  // namespace waggle::k8s
