// The difference between two files of one size, block by block.
// Format: docs/reference/publication-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256_steps.hpp"
#include "base/limits.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::node {

inline constexpr std::size_t delta_block_bytes = limits::MiB;

/// The frame that turns `base` into `block`; empty if they are equal.
/// @pre both have one size, of at most delta_block_bytes
[[nodiscard]] Bytes delta_frame(ByteView base, ByteView block);
/// Turns the base's block into the new one. False if the frame is malformed.
[[nodiscard]] bool apply_delta(ByteView frame, MutableByteView block);

/// What a delta has for one block.
struct DeltaRecord {
  Bytes frame;
  std::vector<Midstate> steps;  ///< of the new block: see sha256_in_steps()

  void append_to(Bytes& out) const;
  /// nullopt if it is malformed. @param read  fills a buffer with the delta's next bytes
  [[nodiscard]] static std::optional<DeltaRecord> decode(
      const std::function<bool(MutableByteView)>& read, std::size_t block_bytes);
};

/// False once a delta is unlikely to save half of the file. A changed header alone does not end it.
/// @param done_bytes  of the file, for which the delta has `delta_bytes`
[[nodiscard]] inline bool may_delta_pay(std::uint64_t delta_bytes, std::uint64_t done_bytes,
                                        std::uint64_t file_bytes) {
  return delta_bytes <= done_bytes / 2 || delta_bytes <= file_bytes / 8;
}

}  // namespace waggle::node
