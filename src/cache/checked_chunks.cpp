// Checks are remembered by blob, and all of a blob's together grow old.
#include "cache/checked_chunks.hpp"

namespace waggle::cache {

CheckedChunks::Blob& CheckedChunks::renew(TimePoint now, const Digest& digest,
                                          const FileStamp& stamp, std::uint32_t chunk_count) {
  const auto found = blobs_.find(digest);
  if (found != blobs_.end() && found->second.stamp == stamp &&
      now - found->second.since < trusted_for)
    return found->second;
  forget(digest);
  if (blobs_.size() >= blobs_max) forget(Digest(by_age_.begin()->second));
  by_age_.emplace(now, digest);
  return blobs_[digest] = {now, stamp, Bitfield(chunk_count)};
}

void CheckedChunks::forget(const Digest& digest) {
  if (const auto old = blobs_.extract(digest)) by_age_.erase({old.mapped().since, digest});
}

void CheckedChunks::checked(TimePoint now, const Digest& digest, const FileStamp& stamp,
                            std::uint32_t chunk_count, ChunkIndex chunk) {
  renew(now, digest, stamp, chunk_count).chunks.set(to_value(chunk));
}

void CheckedChunks::checked_all(TimePoint now, const Digest& digest, const FileStamp& stamp,
                                std::uint32_t chunk_count) {
  forget(digest);
  renew(now, digest, stamp, chunk_count).chunks = Bitfield(chunk_count, true);
}

bool CheckedChunks::trusts(TimePoint now, const Digest& digest, const FileStamp& stamp,
                           ChunkIndex first, ChunkIndex end) const {
  const auto found = blobs_.find(digest);
  return found != blobs_.end() && found->second.trusts(now, stamp, first, end);
}

bool CheckedChunks::Blob::trusts(TimePoint now, const FileStamp& file, ChunkIndex first,
                                 ChunkIndex end) const {
  if (stamp != file || now - since >= trusted_for) return false;
  if (chunks.all()) return true;
  for (auto at = to_value(first); at < to_value(end); ++at)
    if (!chunks.test(at)) return false;
  return true;
}

std::optional<CheckedChunks::Blob> CheckedChunks::find(const Digest& digest) const {
  const auto found = blobs_.find(digest);
  if (found == blobs_.end()) return std::nullopt;
  return found->second;
}

void CheckedChunks::restamp(const Digest& digest, const FileStamp& before, const FileStamp& after) {
  const auto found = blobs_.find(digest);
  if (found != blobs_.end() && found->second.stamp == before) found->second.stamp = after;
}

}  // namespace waggle::cache
