// Both tables are hints: losing an entry costs a request at most.
#include "mirror/oci/pull_hints.hpp"

#include "mirror/oci/image.hpp"

namespace waggle::mirror {

void PullHints::note_manifest(ByteView manifest) {
  const auto read = read_manifest(as_text(manifest), own_architecture);
  if (!read) return;
  if (sizes_.size() >= entries_max) sizes_.clear();
  for (const auto& blob : read->blobs) {
    const auto digest = Digest::parse(blob.digest);
    if (digest && blob.size > 0 && sizes_.size() < 2 * entries_max) sizes_[*digest] = blob.size;
  }
}

std::optional<std::uint64_t> PullHints::size_of(const Digest& digest) const {
  const auto found = sizes_.find(digest);
  return found == sizes_.end() ? std::nullopt : std::optional(found->second);
}

void PullHints::note_path_registry(TimePoint now, const std::string& repository) {
  if (path_registries_.size() >= entries_max) path_registries_.clear();
  path_registries_[repository] = now;
}

bool PullHints::is_path_registry(TimePoint now, const std::string& repository) const {
  const auto found = path_registries_.find(repository);
  return found != path_registries_.end() && now - found->second < path_registry_for;
}

}  // namespace waggle::mirror
