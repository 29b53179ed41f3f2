// Counting holds, and the schedule of obsolete blobs.
#include "cache/holds.hpp"

#include <algorithm>

namespace waggle::cache {

void Holds::set_pinned(const Digest& digest, bool is_pinned) {
  if (is_pinned) {
    pinned_.insert(digest);
  } else {
    pinned_.erase(digest);
  }
}

std::map<Digest, std::size_t>& Holds::counts_of(Hold kind) {
  if (kind == Hold::mount) return mounted_;
  return kind == Hold::replica ? replicas_ : written_;
}

void Holds::hold(const Digest& digest, Hold kind) {
  ++counts_of(kind)[digest];
  forget_obsolete(digest);
}

void Holds::release(const Digest& digest, Hold kind, TimePoint delete_at) {
  auto& counts = counts_of(kind);
  if (--counts.at(digest) > 0) return;
  counts.erase(digest);
  if (kind == Hold::replica || damaged_.contains(digest)) set_obsolete(digest, delete_at);
}

void Holds::set_obsolete(const Digest& digest, TimePoint delete_at) {
  if (is_replica(digest)) return;
  forget_obsolete(digest);
  obsolete_.emplace(digest, delete_at);
  due_.emplace(delete_at, digest);
}

void Holds::forget_obsolete(const Digest& digest) {
  if (const auto old = obsolete_.extract(digest)) due_.erase({old.mapped(), digest});
}

std::vector<Digest> Holds::take_due(TimePoint now, std::size_t count_max) {
  std::vector<Digest> digests;
  while (!due_.empty() && due_.begin()->first <= now && digests.size() < count_max) {
    digests.push_back(due_.begin()->second);
    forget_obsolete(digests.back());
  }
  return digests;
}

void Holds::set_damaged(const Digest& digest, TimePoint now) {
  damaged_.insert(digest);
  if (!is_obsolete(digest)) set_obsolete(digest, now);
}

std::size_t Holds::damaged_replica_count() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(damaged_, [this](const Digest& digest) { return is_replica(digest); }));
}

}  // namespace waggle::cache
