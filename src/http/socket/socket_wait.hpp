// What a non-blocking socket operation needs before it can continue.
#pragma once

#include <cstddef>
#include <cstdint>

namespace waggle::mirror {

struct SocketWait {
  enum class Kind : std::uint8_t { none, readable, writable };
  Kind kind = Kind::none;  ///< none: the operation has ended
  std::size_t bytes = 1;   ///< readable: waking up for fewer is not worth it
};

}  // namespace waggle::mirror
