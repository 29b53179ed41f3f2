// A blob that was set aside, while its bad chunks are replaced in place. That needs no free space,
// and a crash in between loses none of its good chunks.
#pragma once

#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "cache/io/file_ops_driver.hpp"

#include <string>
#include <utility>

namespace waggle::cache {

/// Made by StoreDriver::open_damaged. For one thread at a time.
class DamagedBlob {
 public:
  /// @param size  that the blob should have
  DamagedBlob(File file, std::string path, std::uint64_t size)
      : file_(std::move(file)), path_(std::move(path)), layout_(size) {}

  [[nodiscard]] const BlobLayout& layout() const { return layout_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  /// Errors of both: corrupt (the file ends too early), io.
  Result<void> read(std::uint64_t offset, MutableByteView out) const {
    return file_.pread_exactly(out, offset);
  }
  [[nodiscard]] Result<Bytes> read_chunk(ChunkIndex chunk) const;
  /// @pre the bytes are verified
  Result<void> write_chunk(ChunkIndex chunk, ByteView bytes);
  /// Cuts the file to the blob's size, and syncs it.
  Result<void> finish();

 private:
  Result<void> make_writable();

  File file_;
  std::string path_;
  BlobLayout layout_;
  bool is_writable_ = false;
};

}  // namespace waggle::cache
