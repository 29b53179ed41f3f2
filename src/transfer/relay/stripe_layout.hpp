// How a chunk is cut into stripes. A stripe is one block, unless a width is given.
#pragma once

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "transfer/relay/relay.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// The widest stripe or request of at most `bytes`, but at least one block.
[[nodiscard]] inline std::uint32_t width_within(std::uint64_t bytes) {
  return static_cast<std::uint32_t>(
      std::bit_floor(std::clamp<std::uint64_t>(bytes, block_bytes, limits::wide_frame_bytes_max)));
}

[[nodiscard]] inline std::size_t stripe_count(const BlobLayout& layout, ChunkIndex chunk,
                                              std::uint32_t width = block_bytes) {
  return (layout.chunk_size(chunk) + width - 1) / width;
}

/// In bytes. @pre index < stripe_count(layout, chunk, width)
[[nodiscard]] inline std::uint32_t stripe_length(const BlobLayout& layout, ChunkIndex chunk,
                                                 std::size_t index,
                                                 std::uint32_t width = block_bytes) {
  const auto size = static_cast<std::uint32_t>(layout.chunk_size(chunk));
  return std::min(width, size - static_cast<std::uint32_t>(index) * width);
}

/// The stripe's position in the whole blob.
[[nodiscard]] inline std::uint64_t stripe_number(const BlobLayout& layout, ChunkIndex chunk,
                                                 std::size_t index,
                                                 std::uint32_t width = block_bytes) {
  return to_value(chunk) * (layout.chunk_bytes() / width) + index;
}

}  // namespace waggle::transfer
