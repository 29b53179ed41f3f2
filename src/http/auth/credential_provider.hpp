// A plugin from which kubelet gets registry logins, such as ecr-credential-provider.
// Source: Kubernetes, "Configure a kubelet image credential provider".
#pragma once

#include "base/time.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::mirror {

struct CredentialProvider {
  std::vector<std::string> command;      ///< the program's path, and its arguments
  std::vector<std::string> environment;  ///< NAME=VALUE, beside the daemon's own
  std::vector<std::string> images;       ///< patterns; see matches_image()
  std::string api_version;
  std::function<void(const std::string&)> warn;  ///< may be called on any thread
  /// It is not run before this time, so that one that hangs does not delay every pull.
  std::shared_ptr<std::atomic<TimePoint>> paused_until = std::make_shared<std::atomic<TimePoint>>();
};

}  // namespace waggle::mirror
