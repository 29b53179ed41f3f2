// A plugin from which kubelet gets registry logins, such as ecr-credential-provider.
// Source: Kubernetes, "Configure a kubelet image credential provider".
#pragma once

#include <string>
#include <vector>

namespace waggle::mirror {

struct CredentialProvider {
  std::vector<std::string> command;      ///< the program's path, and its arguments
  std::vector<std::string> environment;  ///< NAME=VALUE, beside the daemon's own
  std::vector<std::string> images;       ///< patterns; see matches_image()
  std::string api_version;
};

}  // namespace waggle::mirror
