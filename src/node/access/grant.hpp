// Which copies of a blob may serve a caller. AccessGate decides it.
#pragma once

#include <cstdint>

namespace waggle::node {

enum class Grant : std::uint8_t {
  refused,
  isolated,  ///< only the bytes that the caller's own place delivers
  open,      ///< also copies that need no approval; each holder judges its own
  approved,  ///< every copy
};

}  // namespace waggle::node
