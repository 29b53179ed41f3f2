// Hashing and writing a new blob.
#include "cache/io/new_blob_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "cache/error.hpp"

#include <algorithm>

namespace waggle::cache {

NewBlob::~NewBlob() { static_cast<void>(file_.ops().unlink(path_)); }

Result<void> NewBlob::append(ByteView bytes) {
  constexpr std::uint64_t step = limits::chunk_bytes_min;
  if (bytes.size() > limits::blob_bytes_max - hash_.length()) return CacheError::invalid;
  if (const auto written = file_.pwrite(bytes, hash_.length()); !written) return written;
  write_back_.add(hash_.length(), bytes.size());
  while (!bytes.empty()) {
    const std::size_t count = std::min<std::uint64_t>(bytes.size(), step - hash_.length() % step);
    hash_.update(bytes.first(count));
    bytes = bytes.subspan(count);
    if (hash_.length() % step == 0) states_.push_back(hash_.midstate());
  }
  return {};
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
