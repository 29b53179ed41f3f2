// The difference between two files, block by block.
// Format: docs/internals/publication-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256_steps.hpp"
#include "base/limits.hpp"

#include <cstdint>
#include <deque>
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

/// A file, wherever its bytes come from.
struct DeltaInput {
  std::uint64_t size = 0;
  std::function<bool(std::uint64_t offset, MutableByteView)> read;  ///< fills the buffer, or fails

  /// The same, with zeros for what lies outside the file.
  [[nodiscard]] bool read_padded(std::int64_t offset, MutableByteView out) const;
};

/// The next bytes of a block, which lie `shift` bytes further on in the base.
struct ShiftedRun {
  std::uint32_t length = 0;
  std::int64_t shift = 0;
};

/// What a delta has for one block.
struct DeltaRecord {
  Bytes frame;
  std::vector<Midstate> steps;     ///< of the new block: see sha256_in_steps()
  std::vector<ShiftedRun> runs{};  ///< they cover the block; none if nothing has moved

  void append_to(Bytes& out) const;
  /// nullopt if it is malformed. @param read  fills a buffer with the delta's next bytes
  [[nodiscard]] static std::optional<DeltaRecord> decode(
      const std::function<bool(MutableByteView)>& read, std::size_t block_bytes);
};

/// The file that a delta makes of its base, which may be such a file too.
class PatchedFile {
 public:
  struct Block {
    std::uint64_t index = 0;
    Bytes bytes;
    std::vector<Midstate> steps;
  };

  PatchedFile(DeltaInput base, DeltaInput delta, std::uint64_t size)
      : base_(std::move(base)), delta_(std::move(delta)), size_(size) {}

  /// nullopt if the delta is malformed, or a read fails. @pre the file has such a block
  [[nodiscard]] std::optional<Block> block(std::uint64_t index);
  /// As DeltaInput::read.
  [[nodiscard]] bool read(std::uint64_t offset, MutableByteView out);

 private:
  [[nodiscard]] std::size_t size_of(std::uint64_t index) const;

  DeltaInput base_;
  DeltaInput delta_;
  std::uint64_t size_;
  std::vector<std::uint64_t> starts_{0};  ///< of the records in the delta, as far as they are known
  std::deque<Block> recent_;
};

/// False once a delta is unlikely to save half of the file. A changed header alone does not end it.
/// @param done_bytes  of the file, for which the delta has `delta_bytes`
[[nodiscard]] inline bool may_delta_pay(std::uint64_t delta_bytes, std::uint64_t done_bytes,
                                        std::uint64_t file_bytes) {
  return delta_bytes <= done_bytes / 2 || delta_bytes <= file_bytes / 8;
}

}  // namespace waggle::node
