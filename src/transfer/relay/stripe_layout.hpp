// How a chunk is cut into stripes. A stripe is one block.
#pragma once

#include "base/blob_layout.hpp"
#include "transfer/relay/relay.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

[[nodiscard]] inline std::size_t stripe_count(const BlobLayout& layout, ChunkIndex chunk) {
  return (layout.chunk_size(chunk) + block_bytes - 1) / block_bytes;
}

/// In bytes. @pre index < stripe_count(layout, chunk)
[[nodiscard]] inline std::uint32_t stripe_length(const BlobLayout& layout, ChunkIndex chunk,
                                                 std::size_t index) {
  const auto size = static_cast<std::uint32_t>(layout.chunk_size(chunk));
  return std::min(block_bytes, size - static_cast<std::uint32_t>(index) * block_bytes);
}

/// The stripe's position in the whole blob.
[[nodiscard]] inline std::uint64_t stripe_number(const BlobLayout& layout, ChunkIndex chunk,
                                                 std::size_t index) {
  return to_value(chunk) * (layout.chunk_bytes() / block_bytes) + index;
}

}  // namespace waggle::transfer
