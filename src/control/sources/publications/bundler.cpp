// Files with equal bytes share one place.
#include "control/sources/publications/bundler.hpp"

#include "base/assert.hpp"

#include <utility>

namespace waggle::node {

void Bundler::offer(const mirror::TreeManifest& previous,
                    const std::function<bool(const Digest&)>& is_usable) {
  WAGGLE_ASSERT(places_.empty());
  std::map<Digest, std::uint64_t> used;
  for (const mirror::TreeEntry& entry : previous.entries) {
    if (entry.size == 0 || entry.size > small_bytes_max) continue;
    const content::Piece& bundle = previous.blobs.at(entry.blob).whole;
    if (places_.emplace(entry.digest, Place{bundle, entry.offset}).second)
      used[bundle.digest] += entry.size;
  }
  std::erase_if(places_, [&](const auto& file) {
    const content::Piece& bundle = file.second.bundle;
    return 2 * used.at(bundle.digest) < bundle.size || !is_usable(bundle.digest);
  });
}

void Bundler::add_small(mirror::TreeEntry& entry, ByteView bytes) {
  WAGGLE_ASSERT(bytes.size() == entry.size && entry.size <= small_bytes_max);
  if (bytes.empty()) return;
  const auto [place, is_new] = places_.emplace(entry.digest, Place{{}, open_.size()});
  if (is_new) append(open_, bytes);
  entry.offset = place->second.offset;
  if (place->second.bundle.size == 0) return waiting_.push_back(&entry);
  entry.blob = index_of({place->second.bundle});
}

void Bundler::add_large(mirror::TreeEntry& entry, const mirror::TreeBlob& blob) {
  WAGGLE_ASSERT(blob.whole.size == entry.size);
  entry.digest = blob.whole.digest;
  entry.blob = index_of(blob);
  entry.offset = 0;
}

void Bundler::close_bundle(const content::Piece& stored) {
  WAGGLE_ASSERT(stored.size == open_.size());
  open_.clear();
  for (mirror::TreeEntry* entry : std::exchange(waiting_, {})) {
    entry->blob = index_of({stored});
    places_.at(entry->digest).bundle = stored;
  }
}

std::size_t Bundler::index_of(const mirror::TreeBlob& blob) {
  const auto [index, is_new] = indexes_.emplace(blob.whole.digest, manifest_.blobs.size());
  if (is_new) manifest_.blobs.push_back(blob);
  return index->second;
}

}  // namespace waggle::node
