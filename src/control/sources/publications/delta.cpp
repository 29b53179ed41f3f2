// Only changed 16-bit values are listed, at three bytes each, so zstd has little to read.
#include "control/sources/publications/delta.hpp"

#include "base/assert.hpp"

#include <zstd.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace waggle::node {
namespace {

constexpr std::size_t delta_skip_max = 255;
constexpr std::size_t delta_frame_bytes_max = 2 * delta_block_bytes;
/// In place of a frame's length, with the number of runs added. 0.4.0 rejects it, and fetches the
/// whole file.
constexpr std::uint32_t delta_runs_flag = 1U << 31U;
constexpr std::size_t delta_runs_max = 256;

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
  WAGGLE_ASSERT(runs.size() <= delta_runs_max);
  if (!runs.empty()) append_le(out, static_cast<std::uint32_t>(delta_runs_flag + runs.size()));
  for (const ShiftedRun& run : runs) {
    append_le(out, run.length);
    append_le(out, static_cast<std::uint64_t>(run.shift));
  }
  append_le(out, static_cast<std::uint32_t>(frame.size()));
  append(out, frame);
  append(out, std::as_bytes(std::span(steps)));
}

std::optional<DeltaRecord> DeltaRecord::decode(const std::function<bool(MutableByteView)>& read,
                                               std::size_t block_bytes) {
  Bytes length(sizeof(std::uint32_t));
  if (!read(length)) return std::nullopt;
  std::vector<ShiftedRun> runs;
  if (const std::uint32_t count = load_le<std::uint32_t>(length) ^ delta_runs_flag;
      count <= delta_runs_max) {
    constexpr auto shift_max = static_cast<std::int64_t>(limits::blob_bytes_max);
    std::uint64_t covered = 0;
    for (Bytes shift(sizeof(std::uint64_t)); runs.size() < count; covered += runs.back().length) {
      if (!read(length) || !read(shift)) return std::nullopt;
      runs.push_back({load_le<std::uint32_t>(length),
                      static_cast<std::int64_t>(load_le<std::uint64_t>(shift))});
      if (runs.back().shift < -shift_max || runs.back().shift > shift_max) return std::nullopt;
    }
    if (covered != block_bytes || !read(length)) return std::nullopt;
  }
  if (load_le<std::uint32_t>(length) > delta_frame_bytes_max) return std::nullopt;
  DeltaRecord record{Bytes(load_le<std::uint32_t>(length)),
                     std::vector<Midstate>(block_bytes / sha256_step_bytes), std::move(runs)};
  if (!read(record.frame) || !read(std::as_writable_bytes(std::span(record.steps))))
    return std::nullopt;
  return record;
}

bool DeltaInput::read_padded(std::int64_t offset, MutableByteView out) const {
  const std::int64_t begin = std::max<std::int64_t>(offset, 0);
  const std::int64_t end =
      std::min<std::int64_t>(offset + std::ssize(out), static_cast<std::int64_t>(size));
  if (end - begin < std::ssize(out)) std::ranges::fill(out, std::byte{});
  return begin >= end || read(static_cast<std::uint64_t>(begin),
                              out.subspan(static_cast<std::size_t>(begin - offset),
                                          static_cast<std::size_t>(end - begin)));
}

std::size_t PatchedFile::size_of(std::uint64_t index) const {
  WAGGLE_ASSERT(index * delta_block_bytes < size_);
  return std::min<std::uint64_t>(delta_block_bytes, size_ - index * delta_block_bytes);
}

std::optional<PatchedFile::Block> PatchedFile::block(std::uint64_t index) {
  DeltaRecord record;
  for (std::uint64_t next = std::min<std::uint64_t>(index, starts_.size() - 1); next <= index;
       ++next) {
    std::uint64_t position = starts_[next];
    const auto read_next = [&](MutableByteView out) {
      return out.size() <= delta_.size - position &&
             delta_.read(std::exchange(position, position + out.size()), out);
    };
    auto decoded = DeltaRecord::decode(read_next, size_of(next));
    if (!decoded) return std::nullopt;
    record = *std::move(decoded);
    if (next + 1 == starts_.size()) starts_.push_back(position);
  }
  Block made{index, Bytes(size_of(index)), std::move(record.steps)};
  if (record.runs.empty())
    record.runs.push_back({static_cast<std::uint32_t>(made.bytes.size()), 0});
  std::size_t at = 0;
  for (const ShiftedRun& run : record.runs) {
    if (!base_.read_padded(static_cast<std::int64_t>(index * delta_block_bytes + at) + run.shift,
                           MutableByteView(made.bytes).subspan(at, run.length)))
      return std::nullopt;
    at += run.length;
  }
  return apply_delta(record.frame, made.bytes) ? std::optional(std::move(made)) : std::nullopt;
}

bool PatchedFile::read(std::uint64_t offset, MutableByteView out) {
  constexpr std::size_t recent_max = 2;  // a shifted block spans two
  while (!out.empty()) {
    auto found = std::ranges::find(recent_, offset / delta_block_bytes, &Block::index);
    if (found == recent_.end()) {
      auto made = block(offset / delta_block_bytes);
      if (!made) return false;
      if (recent_.size() == recent_max) recent_.pop_front();
      found = recent_.insert(recent_.end(), *std::move(made));
    }
    const ByteView rest = ByteView(found->bytes).subspan(offset % delta_block_bytes);
    const std::size_t count = std::min(rest.size(), out.size());
    std::memcpy(out.data(), rest.data(), count);
    offset += count;
    out = out.subspan(count);
  }
  return true;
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
