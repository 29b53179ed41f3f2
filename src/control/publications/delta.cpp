// Only changed 16-bit values are listed, at three bytes each, so zstd has little to read.
#include "control/publications/delta.hpp"

#include "base/assert.hpp"

#include <zstd.h>

#include <algorithm>
#include <cstring>

namespace waggle::node {
namespace {

constexpr std::size_t delta_skip_max = 255;
constexpr std::size_t delta_frame_bytes_max = 2 * delta_block_bytes;

/// The three planes: how many values each entry skips, and the XOR of its first and second byte.
Bytes changes_between(ByteView base, ByteView block) {
  const std::size_t size = block.size();
  const std::size_t room = (size + 1) / 2;
  Bytes planes(3 * room);
  std::byte* const out = planes.data();
  const std::byte* const old_bytes = base.data();
  const std::byte* const new_bytes = block.data();
  std::size_t count = 0;
  for (std::size_t at = 0, skipped = 0; at < size; at += 2) {
    for (; at + 8 < size && skipped + 4 <= delta_skip_max &&
           std::memcmp(old_bytes + at, new_bytes + at, 8) == 0;
         at += 8)
      skipped += 4;
    const std::byte first = old_bytes[at] ^ new_bytes[at];
    const std::byte second = at + 1 < size ? old_bytes[at + 1] ^ new_bytes[at + 1] : std::byte{};
    if ((first | second) == std::byte{} && skipped < delta_skip_max) {
      ++skipped;
      continue;
    }
    out[count] = static_cast<std::byte>(skipped);
    out[room + count] = first;
    out[2 * room + count++] = second;
    skipped = 0;
  }
  std::memmove(out + count, out + room, count);
  std::memmove(out + 2 * count, out + 2 * room, count);
  planes.resize(3 * count);
  return planes;
}

}  // namespace

Bytes delta_frame(ByteView base, ByteView block) {
  WAGGLE_ASSERT(base.size() == block.size() && block.size() <= delta_block_bytes);
  if (as_text(base) == as_text(block)) return {};
  const Bytes planes = changes_between(base, block);
  Bytes frame(ZSTD_compressBound(planes.size()));
  const std::size_t size =
      ZSTD_compress(frame.data(), frame.size(), planes.data(), planes.size(), 1);
  WAGGLE_ASSERT(ZSTD_isError(size) == 0);
  frame.resize(size);
  return frame;
}

void DeltaRecord::append_to(Bytes& out) const {
  append_le(out, static_cast<std::uint32_t>(frame.size()));
  append(out, frame);
  append(out, std::as_bytes(std::span(steps)));
}

std::optional<DeltaRecord> DeltaRecord::decode(const std::function<bool(MutableByteView)>& read,
                                               std::size_t block_bytes) {
  Bytes length(sizeof(std::uint32_t));
  if (!read(length) || load_le<std::uint32_t>(length) > delta_frame_bytes_max) return std::nullopt;
  DeltaRecord record{Bytes(load_le<std::uint32_t>(length)),
                     std::vector<Midstate>(block_bytes / sha256_step_bytes)};
  if (!read(record.frame) || !read(std::as_writable_bytes(std::span(record.steps))))
    return std::nullopt;
  return record;
}

bool apply_delta(ByteView frame, MutableByteView block) {
  if (frame.empty()) return true;
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > (block.size() + 1) / 2 * 3 || size % 3 != 0) return false;
  Bytes planes(size);
  if (ZSTD_decompress(planes.data(), size, frame.data(), frame.size()) != size) return false;
  const std::size_t count = size / 3;
  for (std::size_t i = 0, at = 0; i < count; ++i, at += 2) {
    at += 2 * std::to_integer<std::size_t>(planes[i]);
    if (at >= block.size()) return false;
    block[at] ^= planes[count + i];
    if (at + 1 < block.size()) block[at + 1] ^= planes[2 * count + i];
  }
  return true;
}

}  // namespace waggle::node
