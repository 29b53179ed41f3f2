// The gRPC services of waggle-csi.
#pragma once

#include <string>

namespace waggle::csi {

struct ServiceOptions {
  std::string socket;        ///< the path at which kubelet calls the driver
  std::string registration;  ///< a socket in kubelet's plugins_registry; may be empty
  std::string api;           ///< waggled's socket
  std::string node_id;
};

/// Serves until SIGTERM or SIGINT. Mounts outlast it. @return the exit code
[[nodiscard]] int serve(const ServiceOptions& options);

}  // namespace waggle::csi
