// Turns what a pod says about its volume into a command for waggled. No I/O.
#pragma once

#include "trees/file_error.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::csi {

using Strings = std::map<std::string, std::string>;

struct VolumeRequest {
  std::string name;           ///< for messages
  std::string target;         ///< of the POST that starts the command
  std::string authorization;  ///< from the pod's secret; may be empty
  std::string layout = "files";
  std::string selection{};  ///< the globs, as waggled lists them for a mount
  std::vector<std::string> with{};

  /// The error names the attribute or the key of the secret, and never shows a secret.
  [[nodiscard]] static mirror::FileResult<VolumeRequest> of(const std::string& directory,
                                                            const Strings& attributes,
                                                            const Strings& secrets);
};

}  // namespace waggle::csi
