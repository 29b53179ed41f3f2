// Bytes that lie in several places.
#pragma once

#include "base/bytes.hpp"

#include <cstddef>
#include <span>

namespace waggle {

using ByteViews = std::span<const ByteView>;

[[nodiscard]] inline std::size_t total_size(ByteViews parts) {
  std::size_t size = 0;
  for (const ByteView part : parts) size += part.size();
  return size;
}

}  // namespace waggle
