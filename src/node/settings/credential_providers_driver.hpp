// Reads kubelet's CredentialProviderConfig.
#pragma once

#include "config/config.hpp"
#include "http/auth/credential_provider.hpp"

namespace waggle::node {

struct CredentialProviders {
  std::vector<mirror::CredentialProvider> providers;
  std::vector<std::string> problems;  ///< of the files and providers that were left out
};

/// As for kubelet, the configuration may be a directory of YAML and JSON files.
[[nodiscard]] CredentialProviders load_credential_providers(const Config::Upstream& config);

}  // namespace waggle::node
