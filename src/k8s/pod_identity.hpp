// Which pod this is: what the service account's token says, unless the configuration knows better.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace waggle::k8s {

struct PodIdentity {
  std::string namespace_name;
  std::string pod;
  std::string uid;   ///< `kubectl describe pod` shows only events that name it
  std::string node;  ///< since Kubernetes 1.30, else empty
  std::string service_account{};
};

/// The claims of a bound service account token. It is not verified: it is our own.
/// nullopt for text that is no such token.
/// @source  KEP-1205 "bound service account tokens", claim `kubernetes.io`
[[nodiscard]] std::optional<PodIdentity> identity_of_token(std::string_view token);

}  // namespace waggle::k8s
