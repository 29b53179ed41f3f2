// The difference between two files of one size, block by block.
// Format: docs/reference/publication-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"

#include <cstdint>

namespace waggle::node {

inline constexpr std::size_t delta_block_bytes = limits::MiB;
inline constexpr std::size_t delta_length_bytes = 4;
inline constexpr std::size_t delta_frame_bytes_max = 2 * delta_block_bytes;

/// Appends the length and the frame that turn `base` into `block`. Equal blocks have no frame.
/// @pre both have one size, of at most delta_block_bytes
void append_delta(ByteView base, ByteView block, Bytes& out);
/// Turns the base's block into the new one. False if the frame is malformed.
[[nodiscard]] bool apply_delta(ByteView frame, MutableByteView block);

/// False once a delta is unlikely to save half of the file. A changed header alone does not end it.
/// @param done_bytes  of the file, for which the delta has `delta_bytes`
[[nodiscard]] inline bool may_delta_pay(std::uint64_t delta_bytes, std::uint64_t done_bytes,
                                        std::uint64_t file_bytes) {
  return delta_bytes <= done_bytes / 2 || delta_bytes <= file_bytes / 8;
}

}  // namespace waggle::node
