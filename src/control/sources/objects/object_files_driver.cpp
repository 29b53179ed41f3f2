// A segment may have been evicted before the join, and have lost its provenance with that.
#include "control/sources/objects/object_files_driver.hpp"

#include "control/snapshots/snapshots_driver.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

void ObjectFiles::find_earlier(const std::string& prefix) {
  for (const auto& [id, other] : deps_.snapshots.all()) {
    if (!other->pin.name.starts_with(prefix)) continue;
    for (const SnapshotEntry& file : other->files) earlier_[file.etag] = {file.digest, file.size};
  }
}

std::optional<content::Piece> ObjectFiles::take(const std::string& hash, std::uint64_t size) {
  if (size == 0) return content::Piece{sha256_of({}), 0};
  const auto found = earlier_.find(hash);
  if (found == earlier_.end() || found->second.size != size ||
      deps_.storage_of(found->second.digest) != BlobStorage::complete)
    return std::nullopt;
  core_.hold(found->second.digest);
  return found->second;
}

ObjectFiles::Pieces ObjectFiles::pieces_of(const content::Piece& file) const {
  const auto& wholes = deps_.core.inventory().slices().wholes();
  Pieces pieces;
  if (const auto whole = wholes.find(file.digest); whole != wholes.end()) {
    for (const auto& [digest, size] : whole->second.parts) pieces.push_back({digest, size});
  }
  return pieces;
}

void ObjectFiles::attribute(const Digest& blob, const mirror::ObjectSource* source) {
  if (source == nullptr) return;
  deps_.store.note_supplier(blob, source->supply);
  copies_.link(source->subject.item, blob);
  source->on_segment(blob);
}

boost::asio::awaitable<void> ObjectFiles::join(content::Piece file, Pieces pieces,
                                               const mirror::ObjectSource* source) {
  for (const content::Piece& piece : pieces) {
    if (source != nullptr) deps_.store.note_supplier(piece.digest, source->supply);
  }
  return copies_.join(file.digest, std::move(pieces));
}

}  // namespace waggle::node
