// The file is opened for writing only when something must change.
#include "cache/io/damaged_blob_driver.hpp"

namespace waggle::cache {

Result<Bytes> DamagedBlob::read_chunk(ChunkIndex chunk) const {
  Bytes bytes(layout_.chunk_size(chunk));
  if (const auto filled = read(layout_.chunk_offset(chunk), bytes); !filled) return filled.error();
  return bytes;
}

Result<void> DamagedBlob::write_chunk(ChunkIndex chunk, ByteView bytes) {
  if (const auto made = make_writable(); !made) return made;
  return file_.pwrite(bytes, layout_.chunk_offset(chunk));
}

Result<void> DamagedBlob::finish() {
  const auto stat = file_.stat();
  if (!stat) return stat.error();
  if (stat->size != layout_.size()) {
    if (const auto made = make_writable(); !made) return made;
    if (const auto cut = file_.truncate(layout_.size()); !cut) return cut;
  }
  if (const auto synced = file_.sync(); !synced) return synced;
  static_cast<void>(file_.set_read_only());
  return {};
}

Result<void> DamagedBlob::make_writable() {
  if (is_writable_) return {};
  static_cast<void>(file_.ops().set_writable(file_.descriptor()));  // open() reports a failure
  auto file = File::open(file_.ops(), path_, OpenMode::update);
  if (!file) return file.error();
  file_ = *std::move(file);
  is_writable_ = true;
  return {};
}

}  // namespace waggle::cache
