// The places repeat the catalog's, for the threads that may not read it.
#include "cache/io/disk_set_driver.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace waggle::cache {

void DiskSet::add(StoreDriver& disk, bool is_listed) {
  WAGGLE_ASSERT(disk.disk() == count());
  disks_.emplace_back().files = &disk;
  disks_.back().is_listed = is_listed;
}

std::optional<DiskId> DiskSet::find(const Digest& digest) const {
  if (count() == 1) return home_disk;
  const std::scoped_lock lock(mutex_);
  const auto found = blobs_.find(digest);
  return found == blobs_.end() ? std::nullopt : std::optional(found->second);
}

StoreDriver& DiskSet::of_damaged(const Digest& digest) const {
  if (const std::scoped_lock lock(mutex_); damaged_.contains(digest))
    return at(damaged_.at(digest));
  return of(digest);
}

std::optional<DiskId> DiskSet::place(const Digest& digest, DiskId disk) {
  if (count() == 1) return std::nullopt;
  const std::scoped_lock lock(mutex_);
  const DiskId before = std::exchange(blobs_.try_emplace(digest, disk).first->second, disk);
  return before == disk ? std::nullopt : std::optional(before);
}

void DiskSet::forget(const Digest& digest) {
  const std::scoped_lock lock(mutex_);
  blobs_.erase(digest);
}

void DiskSet::place_damaged(const Digest& digest, DiskId disk) {
  const std::scoped_lock lock(mutex_);
  if (count() > 1) damaged_[digest] = disk;
}

void DiskSet::forget_damaged(const Digest& digest) {
  const std::scoped_lock lock(mutex_);
  damaged_.erase(digest);
}

void DiskSet::forget_disk(DiskId disk) {
  const std::scoped_lock lock(mutex_);
  for (Places* places : {&blobs_, &damaged_})
    std::erase_if(*places, [disk](const auto& entry) { return entry.second == disk; });
}

Recovered DiskSet::merge(std::vector<Recovered> scans, Recovered& surplus) {
  WAGGLE_ASSERT(scans.size() == count());
  if (count() == 1) return std::move(scans.front());
  Recovered all;
  all.pins = std::move(scans.front().pins);
  std::vector<StoredBlob> blobs;
  std::vector<StoredPartial> partials;
  for (DiskId disk = 0; disk < count(); ++disk) {
    for (const StoredBlob& blob : scans[disk].blobs) blobs.emplace_back(blob).disk = disk;
    for (StoredPartial& partial : scans[disk].partials)
      partials.emplace_back(std::move(partial)).disk = disk;
    for (const Digest& digest : scans[disk].damaged) {
      place_damaged(digest, disk);
      all.damaged.push_back(digest);
    }
  }
  std::ranges::sort(blobs, std::greater(), [this](const StoredBlob& blob) {
    return std::tuple(blob.size, is_listed(blob.disk), blob.size_is_proven, blob.last_use);
  });
  for (StoredBlob& blob : blobs) {
    if (const auto known = find(blob.digest); known && known != blob.disk) {
      // An operator who copies the files of an unlisted disk must not lose either copy.
      if (is_listed(*known) && is_listed(blob.disk)) surplus.blobs.push_back(blob);
      continue;
    }
    place(blob.digest, blob.disk);
    blob.pinned = std::ranges::binary_search(all.pins, blob.digest);
    all.blobs.push_back(blob);
  }
  std::ranges::sort(partials, std::greater(), &StoredPartial::held_bytes);
  std::set<std::pair<Digest, std::string>> resumable;
  for (StoredPartial& partial : partials) {
    const bool is_kept =
        !find(partial.digest) && resumable.emplace(partial.digest, partial.origin).second;
    (is_kept ? all : surplus).partials.push_back(std::move(partial));
  }
  return all;
}

std::vector<StoreDriver*> DiskSet::sidecar_disks(const Digest& digest) const {
  if (const auto disk = find(digest)) return {&at(*disk)};
  std::vector<StoreDriver*> stores;
  for (const Disk& disk : disks_) {
    if (disk.access != Access::none) stores.push_back(disk.files);
  }
  return stores;
}

Result<MidstateList> DiskSet::read_midstates(const Digest& digest) const {
  Result<MidstateList> list = CacheError::not_found;
  for (StoreDriver* store : sidecar_disks(digest)) {
    if (!list) list = store->read_midstates(digest);
  }
  return list;
}

std::optional<std::uint64_t> DiskSet::proven_size(const Digest& digest) const {
  for (StoreDriver* store : sidecar_disks(digest)) {
    if (const auto size = store->proven_size(digest)) return size;
  }
  return std::nullopt;
}

}  // namespace waggle::cache
