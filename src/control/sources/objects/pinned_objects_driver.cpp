// The blob is a snapshot file whose files are the objects, and whose parts are their segments.
#include "control/sources/objects/pinned_objects_driver.hpp"

#include "content/small_blobs_driver.hpp"
#include "mirror/huggingface/offline/stored_listings_driver.hpp"

#include <algorithm>

namespace waggle::node {

std::string PinnedObjects::name() const {
  return "objects:" + supply_.place.key() + " " + pin_.root.hex();
}

bool PinnedObjects::is_whole() const {
  return std::ranges::all_of(objects_, [](const auto& entry) {
    std::uint64_t bytes = 0;
    for (const content::Piece& piece : entry.second.pieces) bytes += piece.size;
    return bytes == entry.second.size;
  });
}

boost::asio::awaitable<void> PinnedObjects::store(Snapshot* snapshot, JobBlobs* blobs) const {
  Snapshot list{pin_, snapshot->version};
  for (const auto& [key, object] : objects_) {
    list.files.push_back({key, object.size, Digest(), object.etag});
    for (const content::Piece& piece : object.pieces)
      list.parts.push_back({key, piece.size, piece.digest});
  }
  const auto text = std::make_shared<const std::string>(list.encode());
  const Digest digest = sha256_of(as_bytes(*text));
  const mirror::BlobOwner owner{content::Protocol::object, pin_.name, supply_};
  if (is_whole() && text->size() <= bytes_max)
    static_cast<void>(co_await blobs->keep_small(owner, digest, text));
  const bool is_stored = deps_.is_here(digest);
  // Without a list, the name must not go on standing for an earlier pin.
  snapshot->names[name()] = {digest, is_stored ? text->size() : 0, ""};
  if (is_stored) snapshot->parts.push_back({Snapshot::list_path, text->size(), digest});
}

boost::asio::awaitable<std::string> PinnedObjects::load() {
  auto named = deps_.last_pin_of(name());
  for (const content::HeldVersion& other : deps_.lookups.versions(name())) {
    if (!named && other.is_kept() && deps_.store.is_available(other.root.digest))
      named = other.root;
  }
  if (!named) co_return "";
  co_return co_await load_list(*named);
}

boost::asio::awaitable<bool> PinnedObjects::load_version(std::string version) {
  const auto versions = deps_.lookups.versions(name());
  for (const content::HeldVersion& held : versions) {
    if (!deps_.store.is_available(held.root.digest)) continue;
    const std::string loaded = co_await load_list(held.root);
    if (loaded == version) co_return true;
  }
  objects_.clear();
  co_return false;
}

boost::asio::awaitable<std::string> PinnedObjects::load_list(content::NamedBlob named) {
  objects_.clear();
  if (named.size == 0 || named.size > bytes_max) co_return "";
  const mirror::BlobOwner owner{content::Protocol::object, pin_.name, supply_};
  const auto blob = co_await mirror::read_small_blob(&deps_.store, owner, named, false);
  const auto list = blob ? Snapshot::decode(*blob->bytes) : std::nullopt;
  if (!list || list->pin != pin_) co_return "";
  for (const SnapshotEntry& file : list->files) add(file.path, {file.size, file.etag, {}});
  for (const SnapshotEntry& part : list->parts)
    objects_[part.path].pieces.push_back({part.digest, part.size});
  co_return is_whole() ? list->version : "";
}

}  // namespace waggle::node
