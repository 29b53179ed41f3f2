// Hashing and writing a new blob.
#include "cache/io/new_blob_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/crypto/sha256_steps.hpp"
#include "base/limits.hpp"
#include "cache/error.hpp"

namespace waggle::cache {

NewBlob::~NewBlob() { static_cast<void>(file_.ops().unlink(path_)); }

Result<void> NewBlob::append(ByteView bytes) {
  const auto written = write(bytes);
  if (written) add_to_hash(bytes, {});
  return written;
}

Result<void> NewBlob::write(ByteView bytes) {
  if (bytes.size() > limits::blob_bytes_max - size_) return CacheError::invalid;
  if (const auto written = file_.pwrite(bytes, size_); !written) return written;
  write_back_.add(size_, bytes.size());
  size_ += bytes.size();
  return {};
}

void NewBlob::add_to_hash(ByteView bytes, std::span<const Midstate> hints) {
  const std::uint64_t length = hash_.length();
  last_steps_ = sha256_in_steps(hash_, bytes, hints);
  keep_chunk_states(length);
}

void NewBlob::add_steps(std::vector<Midstate> steps) {
  const std::uint64_t length = hash_.length();
  hash_ = Sha256(steps.back(), length + steps.size() * sha256_step_bytes);
  last_steps_ = std::move(steps);
  keep_chunk_states(length);
}

void NewBlob::keep_chunk_states(std::uint64_t length) {
  static_assert(limits::chunk_bytes_min % sha256_step_bytes == 0);
  std::uint64_t step = length / sha256_step_bytes;
  for (const Midstate& state : last_steps_) {
    if (++step * sha256_step_bytes % limits::chunk_bytes_min == 0) states_.push_back(state);
  }
}

Result<void> NewBlob::sync() const {
  if (size_ != hash_.length()) return CacheError::io;
  return write_back_.sync(file_);
}

MidstateList NewBlob::proof() const {
  MidstateList list{.digest = hash_.finish(), .size = hash_.length(), .midstates = {}};
  const BlobLayout layout(list.size);
  for (std::uint32_t chunk = 1; chunk < layout.chunk_count(); ++chunk) {
    const std::uint64_t offset = layout.chunk_offset(ChunkIndex{chunk});
    list.midstates.push_back(states_.at(offset / limits::chunk_bytes_min - 1));
  }
  return list;
}

}  // namespace waggle::cache
