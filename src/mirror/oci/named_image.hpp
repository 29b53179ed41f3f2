// An image that the container runtime of this machine holds under a name.
#pragma once

#include "base/digest.hpp"

#include <cstdint>
#include <string>

namespace waggle::mirror {

struct NamedImage {
  std::string name;  ///< as containerd writes it: "docker.io/library/busybox:1.36"
  Digest digest;
  std::uint64_t size = 0;  ///< of the manifest or index
  std::string media_type;
};

}  // namespace waggle::mirror
