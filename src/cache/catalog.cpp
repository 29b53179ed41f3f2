// Bookkeeping of copies; every change goes through unlist and list so that the sums stay
// right.
#include "cache/catalog.hpp"

#include "base/assert.hpp"
#include "base/blob_layout.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::cache {
namespace {

std::uint64_t bytes_of(const Bitfield& held, const BlobLayout& layout) {
  std::uint64_t bytes = 0;
  for (auto i = held.find(true); i; i = held.find(true, *i + 1)) {
    bytes += layout.chunk_size(ChunkIndex{static_cast<std::uint32_t>(*i)});
  }
  return bytes;
}

Catalog::Rank eviction_rank(const CopyEntry& entry) {
  using Rank = Catalog::Rank;
  if (entry.redundant || entry.kind == CopyKind::unread_upload) return Rank::unwanted;
  return entry.kind == CopyKind::duplicate_segment ? Rank::duplicate : Rank::needed;
}

}  // namespace

std::uint64_t Catalog::overhead_of(std::uint64_t size) const {
  if (block_bytes_ == 0) return 0;
  const auto in_blocks = [this](std::uint64_t bytes) {
    return (bytes + block_bytes_ - 1) / block_bytes_ * block_bytes_;
  };
  constexpr std::uint64_t sidecar_bytes = 96;
  constexpr std::uint64_t midstate_bytes = 32;
  const std::uint64_t chunks = BlobLayout(std::min(size, limits::blob_bytes_max)).chunk_count();
  return in_blocks(size) - size + in_blocks(sidecar_bytes + midstate_bytes * chunks);
}

std::uint64_t Catalog::kept_bytes() const {
  std::uint64_t bytes = 0;
  for (std::size_t disk = 0; disk < uses_.size(); ++disk)
    bytes += is_fixed_[disk] ? uses_[disk].bytes : uses_[disk].pinned_bytes;
  return bytes;
}

void Catalog::count(const CopyKey& key, const CopyEntry& entry, bool adds) {
  const auto change = [adds](auto& sum, std::uint64_t part) {
    sum = adds ? sum + part : sum - part;
  };
  const std::uint64_t space = entry.bytes + overhead_of(entry.size);
  DiskUse& use = uses_.at(entry.disk);
  change(bytes_, entry.bytes);
  change(use.bytes, space);
  change(use.reserved, entry.reserved);
  if (entry.pinned) change(use.pinned_bytes, space);
  if (!entry.pinned && entry.kind != CopyKind::ordinary) change(segment_bytes_, entry.size);
  if (!key.origin) change(use.blobs, 1);
  if (!key.origin || entry.users == 0) return;
  change(use.downloads, 1);
  change(arriving_bytes_, entry.size);
}

void Catalog::unlist(Copies::const_iterator copy) {
  const auto& [key, entry] = *copy;
  count(key, entry, false);
  if (!entry.pinned) by_use_.erase({eviction_rank(entry), entry.last_use, key});
}

void Catalog::list(Copies::const_iterator copy) {
  const auto& [key, entry] = *copy;
  count(key, entry, true);
  if (!entry.pinned) by_use_.insert({eviction_rank(entry), entry.last_use, key, &entry});
}

void Catalog::insert(CopyKey key, CopyEntry entry) {
  erase(key);
  list(copies_.emplace(std::move(key), std::move(entry)).first);
}

bool Catalog::erase(Copies::iterator copy) {
  if (copy == copies_.end()) return false;
  unlist(copy);
  copies_.erase(copy);
  return true;
}

bool Catalog::erase(const CopyKey& key) { return erase(copies_.find(key)); }

void Catalog::use(Copies::iterator copy, TimePoint now) {
  unlist(copy);
  copy->second.last_use = std::max(copy->second.last_use, now);
  list(copy);
}

void Catalog::add_blob(const Digest& digest, std::uint64_t size, TimePoint last_use, bool pinned,
                       DiskId disk) {
  CopyEntry entry;
  entry.disk = disk;
  entry.size = entry.bytes = size;
  entry.last_use = last_use;
  entry.pinned = pinned;
  insert({digest, std::nullopt}, std::move(entry));
}

void Catalog::add_partial(const Digest& digest, const std::string& origin, std::uint64_t size,
                          Bitfield held, TimePoint last_use, DiskId disk) {
  const BlobLayout layout(size);
  WAGGLE_ASSERT(held.size() == layout.chunk_count());
  CopyEntry entry;
  entry.size = size;
  entry.bytes = bytes_of(held, layout);
  entry.held = std::move(held);
  entry.disk = disk;
  entry.last_use = last_use;
  insert({digest, origin}, std::move(entry));
}

Result<void> Catalog::begin(TimePoint now, const Digest& digest, const std::string& origin,
                            std::uint64_t size, DiskId disk) {
  if (size > limits::blob_bytes_max) return CacheError::invalid;
  auto copy = copies_.find({digest, origin});
  if (copy != copies_.end() && copy->second.users > 0) return CacheError::busy;
  if (copy != copies_.end() && (copy->second.size != size || copy->second.disk != disk)) {
    erase(copy);
    copy = copies_.end();
  }
  const std::uint64_t held_bytes = copy == copies_.end() ? 0 : copy->second.bytes;
  const std::uint64_t missing = size - held_bytes;
  const std::uint64_t promised =
      disk_bytes() + reserved() + (copy == copies_.end() ? overhead_of(size) : 0);
  if (promised > quota_bytes_ || missing > quota_bytes_ - promised) {
    return CacheError::limit_exceeded;
  }
  if (copy == copies_.end()) {
    add_partial(digest, origin, size, Bitfield(BlobLayout(size).chunk_count()), now, disk);
    copy = copies_.find({digest, origin});
  }
  unlist(copy);
  copy->second.reserved = missing;
  copy->second.users = 1;
  copy->second.last_use = std::max(copy->second.last_use, now);
  list(copy);
  return {};
}

Catalog::Copies::iterator Catalog::find_begun(const Digest& digest, const std::string& origin) {
  const auto copy = copies_.find({digest, origin});
  WAGGLE_ASSERT(copy != copies_.end() && copy->second.users > 0);
  return copy;
}

void Catalog::chunk_stored(TimePoint now, const Digest& digest, const std::string& origin,
                           ChunkIndex chunk) {
  const auto copy = find_begun(digest, origin);
  CopyEntry& entry = copy->second;
  if (!entry.held.set(to_value(chunk))) return;
  const std::uint64_t size = BlobLayout(entry.size).chunk_size(chunk);
  unlist(copy);
  entry.bytes += size;
  entry.reserved -= size;
  entry.last_use = std::max(entry.last_use, now);
  list(copy);
}

void Catalog::end(TimePoint now, const Digest& digest, const std::string& origin) {
  const auto copy = copies_.find({digest, origin});
  if (copy == copies_.end() || copy->second.users == 0) return;
  unlist(copy);
  copy->second.reserved = 0;
  copy->second.users = 0;
  copy->second.last_use = std::max(copy->second.last_use, now);
  list(copy);
}

void Catalog::commit_as(TimePoint now, const CopyKey& partial, const Digest& digest, bool pinned) {
  const auto copy = find_begun(partial.digest, partial.origin.value());
  WAGGLE_ASSERT(copy->second.held.all());
  const std::uint64_t size = copy->second.size;
  const DiskId disk = copy->second.disk;
  erase(copy);
  // Another origin's swarm may have completed the same blob while this one ran: its readers go on.
  const auto there = copies_.find({digest, std::nullopt});
  if (there == copies_.end()) return add_blob(digest, size, now, pinned, disk);
  if (pinned) set_pinned(digest, true);
  use(there, now);
}

bool Catalog::retain(TimePoint now, const Digest& digest) {
  const auto copy = copies_.find({digest, std::nullopt});
  if (copy == copies_.end()) return false;
  ++copy->second.users;
  use(copy, now);
  return true;
}

void Catalog::release(TimePoint now, const Digest& digest) {
  const auto copy = copies_.find({digest, std::nullopt});
  // Removed while it was read, and perhaps fetched anew since.
  if (copy == copies_.end() || copy->second.users == 0) return;
  --copy->second.users;
  use(copy, now);
}

bool Catalog::touch(TimePoint now, const Digest& digest) {
  const auto copy = copies_.find({digest, std::nullopt});
  if (copy == copies_.end()) return false;
  use(copy, now);
  return true;
}

template <class Value>
bool Catalog::set_field(const Digest& digest, Value CopyEntry::*field, Value value) {
  const auto copy = copies_.find({digest, std::nullopt});
  if (copy == copies_.end()) return false;
  unlist(copy);
  copy->second.*field = value;
  list(copy);
  return true;
}

bool Catalog::set_pinned(const Digest& digest, bool pinned) {
  return set_field(digest, &CopyEntry::pinned, pinned);
}

bool Catalog::set_redundant(const Digest& digest, bool redundant) {
  return set_field(digest, &CopyEntry::redundant, redundant);
}

bool Catalog::set_kind(const Digest& digest, CopyKind kind) {
  return set_field(digest, &CopyEntry::kind, kind);
}

bool Catalog::set_disk(const Digest& digest, DiskId disk) {
  return set_field(digest, &CopyEntry::disk, disk);
}

const CopyEntry* Catalog::find_blob(const Digest& digest) const {
  const auto copy = copies_.find({digest, std::nullopt});
  return copy == copies_.end() ? nullptr : &copy->second;
}

std::ranges::subrange<Catalog::Copies::const_iterator> Catalog::copies_of(
    const Digest& digest) const {
  const auto first = copies_.lower_bound({digest, std::nullopt});
  const auto is_other = [&](const auto& copy) { return copy.first.digest != digest; };
  return {first, std::find_if(first, copies_.end(), is_other)};
}

bool Catalog::is_being_downloaded(const Digest& digest) const {
  return std::ranges::any_of(copies_of(digest), [](const auto& copy) {
    return copy.first.origin && copy.second.users > 0;
  });
}

const CopyEntry* Catalog::find_partial(const Digest& digest, const std::string& origin) const {
  const auto copy = copies_.find({digest, origin});
  return copy == copies_.end() ? nullptr : &copy->second;
}

void Catalog::check_invariants() const {
  std::uint64_t bytes = 0;
  std::uint64_t arriving = 0;
  std::size_t listed = 0;
  std::vector<DiskUse> uses(uses_.size());
  for (const auto& [key, entry] : copies_) {
    bytes += entry.bytes;
    DiskUse& use = uses.at(entry.disk);
    use.reserved += entry.reserved;
    use.bytes += entry.bytes + overhead_of(entry.size);
    use.pinned_bytes += entry.pinned ? entry.size + overhead_of(entry.size) : 0;
    listed += entry.pinned ? 0 : 1;
    WAGGLE_ASSERT(entry.pinned != by_use_.contains({eviction_rank(entry), entry.last_use, key}));
    if (!key.origin) {
      ++use.blobs;
      WAGGLE_ASSERT(entry.bytes == entry.size && entry.reserved == 0);
      continue;
    }
    const BlobLayout layout(entry.size);
    WAGGLE_ASSERT(entry.held.size() == layout.chunk_count());
    WAGGLE_ASSERT(entry.bytes == bytes_of(entry.held, layout));
    arriving += entry.users > 0 ? entry.size : 0;
    use.downloads += entry.users > 0 ? 1 : 0;
    WAGGLE_ASSERT(entry.reserved == (entry.users > 0 ? entry.size - entry.bytes : 0));
  }
  WAGGLE_ASSERT(bytes == bytes_ && uses == uses_);
  WAGGLE_ASSERT(by_use_.size() == listed && arriving == arriving_bytes_);
}

}  // namespace waggle::cache
