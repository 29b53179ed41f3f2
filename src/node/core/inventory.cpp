// A blob is withdrawn before the command that deletes it is issued.
#include "node/core/inventory.hpp"

#include "base/assert.hpp"
#include "cache/keepers.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

/// Smaller blobs may be manifests and configurations, which containerd always keeps.
constexpr std::uint64_t layer_bytes_min = limits::MiB;
constexpr Duration pull_time_max = std::chrono::minutes(10);
constexpr Duration discard_known_for = std::chrono::hours(24);
namespace {

/// Each test reads all holders of a blob. Beyond this count, age alone decides.
constexpr std::size_t keeper_tests_max = 2'000;
constexpr Duration keeper_verdict_age_max = std::chrono::seconds(1);

/// A former replica stays this long for reads under way, and as long as they take at this rate.
constexpr Duration obsolete_time_min = std::chrono::seconds(30);
constexpr std::uint64_t obsolete_bytes_per_second = limits::MiB;
constexpr std::size_t obsolete_per_upkeep_max = 20'000;
/// What journals and other files beside the cache may have taken since the disk was measured.
constexpr std::uint64_t unmeasured_bytes_max = 4 * limits::MiB;
/// With more blobs than this, a node announces no further segments and pieces of objects.
constexpr std::size_t announced_pieces_max = limits::ids_per_origin_max / 4;

}  // namespace

Inventory::Inventory(const InventoryConfig& config, const NodeId& self, const IdKey& id_key,
                     Host& host)
    : host_(host),
      self_(self),
      id_key_(id_key),
      double_copy_max_(config.double_copy_max),
      catalog_(config.quota_bytes, config.block_bytes, config.disks.size()),
      disks_(config.disks, catalog_) {}

void Inventory::content_found(TimePoint now, const Digest& digest, std::uint64_t size,
                              TimePoint last_use, bool pinned, cache::DiskId disk) {
  if (pinned) holds_.set_pinned(digest, true);
  catalog_.add_blob(digest, size, last_use, holds_.is_protected(digest), disk);
  host_.serve(now, digest, size);
  blob_stored(now, digest, size);
  host_.settle(now);
}

void Inventory::content_lost(TimePoint now, const Digest& digest) {
  catalog_.erase({digest, std::nullopt});
  forget_blob(now, digest);
  host_.settle(now);
}

void Inventory::content_damaged(TimePoint now, const Digest& digest) {
  holds_.set_damaged(digest, now);
  content_lost(now, digest);
}

void Inventory::other_store_found(TimePoint now, const Digest& digest, std::uint64_t size) {
  const cache::CopyEntry* own = catalog_.find_blob(digest);
  if (own != nullptr && own->size != size) return;
  OtherCopy& copy = other_store_[digest];
  other_bytes_ += size - copy.size;
  copy = {size, now};
  report_change(digest);
  update_flags(digest);
  host_.serve(now, digest, size);
  announce(now, digest, size);
  host_.settle(now);
}

bool Inventory::does_other_store_keep(TimePoint now, Duration time) const {
  return now >= other_store_discards_until_ &&
         std::ranges::any_of(other_store_, [&](const auto& entry) {
           return entry.second.size >= layer_bytes_min && now - entry.second.since >= time;
         });
}

void Inventory::other_store_lost(TimePoint now, const Digest& digest) {
  const auto copy = other_store_.find(digest);
  if (copy == other_store_.end()) return;
  if (copy->second.size >= layer_bytes_min && now - copy->second.since < pull_time_max)
    other_store_discards_until_ = now + discard_known_for;
  other_bytes_ -= copy->second.size;
  other_store_.erase(copy);
  update_flags(digest);
  if (catalog_.find_blob(digest) == nullptr) forget_blob(now, digest);
  host_.settle(now);
}

bool Inventory::add_slices(TimePoint now, const Digest& whole,
                           const cache::SliceTable::Parts& parts) {
  const cache::CopyEntry* own = catalog_.find_blob(whole);
  if (own == nullptr || parts.size() < 2 || slices_.wholes().contains(whole)) return false;
  std::uint64_t left = own->size;
  for (const auto& [digest, size] : parts) {
    if (size == 0 || size > left || size_here(digest).value_or(size) != size) return false;
    left -= size;
  }
  if (left > 0) return false;
  slices_.add(whole, parts);
  for (const auto& [digest, size] : parts) {
    update_flags(digest);
    if (catalog_.find_blob(digest) != nullptr) {
      sliced_copies_.insert(digest);
      continue;
    }
    host_.serve(now, digest, size);
    if (announces_parts()) announce(now, digest, size);
    report_change(digest);
  }
  host_.settle(now);
  return true;
}

void Inventory::drop_sliced_copies(TimePoint now) {
  if (!knows_replicas_ || !disk().is_writable()) return;
  for (const Digest& digest : std::exchange(sliced_copies_, {})) {
    const cache::CopyEntry* own = catalog_.find_blob(digest);
    if (own == nullptr || !slices_.find(digest) || holds_.is_replica(digest) ||
        slices_.wholes().contains(digest))
      continue;
    if (own->users > 0 || holds_.is_held(digest) || !slices_.replaces_copy(digest)) {
      sliced_copies_.insert(digest);
      continue;
    }
    catalog_.erase({digest, std::nullopt});
    host_.execute(RemoveBlob{digest});
  }
  host_.settle(now);
}

bool Inventory::begin_download(TimePoint now, const transfer::CreateBlob& create) {
  if (transfer::is_transient(create.key)) return true;
  const auto& [digest, origin] = create.key;
  const cache::CopyKey own{digest, origin};
  if (create.is_first_copy && expected_kind(digest) == cache::CopyKind::duplicate_segment)
    expect_kind(digest, cache::CopyKind::segment);
  const cache::Newcomer newcomer{expected_kind(digest), now};
  const cache::CopyEntry* held = catalog_.find_partial(digest, origin);
  std::optional<cache::DiskId> disk;
  if (held != nullptr && held->size == create.size && !disks_.is_suspect(held->disk) &&
      evict_for(held->disk, create.size - held->bytes, &own, newcomer))
    disk = held->disk;
  if (!disk) disk = evict_anywhere(create.size, &own, newcomer);
  if (!disk) return false;
  if (held != nullptr && held->users == 0 && held->disk != *disk) evict(now, {{.copy = own}});
  if (!catalog_.begin(now, digest, origin, create.size, *disk)) return false;
  partials_[create.swarm] = create;
  return true;
}

bool Inventory::may_fit_after_commits(const transfer::CreateBlob& create) const {
  // A segment passes through memory instead, which costs the origin nothing.
  if (expected_kind(create.key.digest) != cache::CopyKind::ordinary) return false;
  std::uint64_t arriving = 0;
  bool has_commit = false;
  for (const auto& [swarm, partial] : partials_) {
    const bool is_complete =
        catalog_.find_partial(partial.key.digest, partial.key.origin)->held.all();
    has_commit = has_commit || is_complete;
    if (!is_complete) arriving += space_of(partial.size);
  }
  return has_commit && space_of(create.size) <= blob_room_bytes() &&
         arriving + space_of(create.size) <= room_bytes();
}

std::optional<cache::DiskId> Inventory::disk_of(SwarmId swarm) const {
  const auto partial = partials_.find(swarm);
  if (partial == partials_.end()) return std::nullopt;
  return catalog_.find_partial(partial->second.key.digest, partial->second.key.origin)->disk;
}

void Inventory::failed(const transfer::SwarmFailed& failure) {
  const auto disk = disk_of(failure.swarm);
  if (disk && failure.error == transfer::SwarmError::store_failed) disks_.suspect(*disk);
}

void Inventory::chunk_ready(TimePoint now, const transfer::ChunkReady& ready) {
  const auto partial = partials_.find(ready.swarm);
  if (partial == partials_.end()) return;
  catalog_.chunk_stored(now, partial->second.key.digest, partial->second.key.origin, ready.chunk);
}

void Inventory::committed(TimePoint now, const transfer::SwarmCommitted& done) {
  const auto partial = partials_.find(done.swarm);
  WAGGLE_ASSERT(partial != partials_.end());
  catalog_.commit_as(now, {partial->second.key.digest, partial->second.key.origin}, done.digest,
                     holds_.is_protected(done.digest));
  partials_.erase(partial);
  blob_stored(now, done.digest, done.size);
}

void Inventory::close_blob(TimePoint now, const transfer::CloseBlob& close) {
  const auto partial = partials_.find(close.swarm);
  if (partial == partials_.end()) return;
  const auto& [digest, origin] = partial->second.key;
  const bool is_lost = disks_.count() > 1 &&
                       !disks_.status_of(catalog_.find_partial(digest, origin)->disk).is_readable();
  catalog_.end(now, digest, origin);
  if (close.discard || partial->second.is_temporary || is_lost) catalog_.erase({digest, origin});
  report_change(digest);
  partials_.erase(partial);
}

void Inventory::set_pinned(const Digest& digest, bool pinned) {
  holds_.set_pinned(digest, pinned);
  update_flags(digest);
}

Inventory::Hold& Inventory::Hold::operator=(Hold&& other) noexcept {
  Hold replaced(std::move(other));
  std::swap(inventory_, replaced.inventory_);
  std::swap(digest_, replaced.digest_);
  std::swap(kind_, replaced.kind_);
  return *this;
}

Inventory::Hold::~Hold() {
  if (const auto alive = inventory_.lock())
    (*alive)->release_hold((*alive)->host_.input_time(), digest_, kind_);
}

Inventory::Hold Inventory::keep(const Digest& digest, cache::Hold kind) {
  holds_.hold(digest, kind);
  update_flags(digest);
  Hold hold;
  hold.inventory_ = alive_;
  hold.digest_ = digest;
  hold.kind_ = kind;
  return hold;
}

void Inventory::hold(const Digest& digest, cache::Hold kind) {
  WAGGLE_ASSERT(kind != cache::Hold::writer);
  holds_.hold(digest, kind);
  update_flags(digest);
}

void Inventory::release_hold(TimePoint now, const Digest& digest, cache::Hold kind,
                             std::uint64_t read_bytes) {
  const auto reading = std::chrono::seconds(read_bytes / obsolete_bytes_per_second);
  holds_.release(digest, kind, now + obsolete_time_min + reading);
  update_flags(digest);
}

bool Inventory::retain(TimePoint now, const Digest& digest) {
  if (const auto slice = slices_.find(digest)) catalog_.touch(now, slice->whole);
  return catalog_.retain(now, digest);
}

void Inventory::touch(TimePoint now, const Digest& digest) {
  if (const auto slice = slices_.find(digest)) catalog_.touch(now, slice->whole);
  catalog_.touch(now, digest);
}

void Inventory::set_knows_replicas(TimePoint now, bool knows_replicas) {
  if (std::exchange(knows_replicas_, knows_replicas) != knows_replicas && knows_replicas)
    upkeep(now);
}

void Inventory::expect_kind(const Digest& digest, cache::CopyKind kind) {
  // Downloads that failed leave their entries. Without one, a blob is merely ordinary.
  if (expected_kinds_.size() >= 4 * limits::swarms_max) expected_kinds_.clear();
  expected_kinds_.erase(digest);
  if (kind != cache::CopyKind::ordinary) expected_kinds_.emplace(digest, kind);
}

cache::CopyKind Inventory::expected_kind(const Digest& digest) const {
  const auto found = expected_kinds_.find(digest);
  return found == expected_kinds_.end() ? cache::CopyKind::ordinary : found->second;
}

bool Inventory::announces_parts() const {
  return catalog_.blob_count() + slices_.slice_count() <= announced_pieces_max;
}

void Inventory::announce_displaced(TimePoint now) {
  if (catalog_.blob_count() <= limits::ids_per_origin_max) return;
  for (const auto& [key, copy] : catalog_.copies()) {
    if (!key.origin && copy.kind != cache::CopyKind::ordinary && announced_.contains(key.digest))
      withdraw(now, key.digest);
  }
  for (const auto& [key, copy] : catalog_.copies()) {
    if (!key.origin && copy.kind == cache::CopyKind::ordinary && !is_piece(key.digest) &&
        !announced_.contains(key.digest))
      announce(now, key.digest, copy.size);
  }
  host_.settle(now);
}

bool Inventory::make_room(TimePoint now, std::uint64_t bytes) {
  return find_room(now, bytes).has_value();
}

std::optional<cache::DiskId> Inventory::find_room(TimePoint now, std::uint64_t bytes) {
  const auto disk = evict_anywhere(bytes, nullptr, {cache::CopyKind::ordinary, now});
  host_.settle(now);
  return disk;
}

cache::DiskId Inventory::choose_disk(std::optional<std::uint64_t> size) const {
  // A blob cannot change its disk, so one of unknown size avoids the nearly full ones.
  const auto disks = disks_.candidates(size ? space_of(*size) : disks_.largest_room_bytes() / 2);
  return disks.empty() ? cache::home_disk : disks.front();
}

bool Inventory::make_room_to_write(TimePoint now, std::uint64_t bytes, cache::CopyKind kind,
                                   std::uint64_t other_open_bytes, cache::DiskId disk) {
  const bool has_room = evict_for(disk, uncommitted_bytes() + bytes, nullptr,
                                  {kind, now, other_open_bytes}, uncommitted_bytes());
  host_.settle(now);
  return has_room;
}

void Inventory::allow_overdraft(const Digest& digest, std::uint64_t size) {
  if (catalog_.pinned_disk_bytes() <= catalog_.quota_bytes()) return overdrawn_.clear();
  if (size_here(digest)) return;
  std::erase_if(overdrawn_, [this](const auto& blob) { return !holds_.is_protected(blob.first); });
  const std::uint64_t space = space_of(size);
  std::uint64_t total = space;
  for (const auto& [other, bytes] : overdrawn_) total += bytes;
  if (total <= overdraft_bytes_max && space <= disk_room_bytes()) overdrawn_[digest] = space;
}

void Inventory::disks_free(TimePoint now, const std::vector<std::uint64_t>& bytes) {
  disks_.assume_written();  // the trees that a start has restored
  for (cache::DiskId disk = 0; disk < disks_.count(); ++disk) disk_measured(bytes.at(disk), disk);
  upkeep(now);
}

void Inventory::upkeep(TimePoint now) {
  if (knows_replicas_ && disk().is_writable()) {
    if (!sliced_copies_.empty()) drop_sliced_copies(now);
    for (cache::DiskId disk = 0; disk < disks_.count(); ++disk) {
      if (disks_.takes_blobs(disk))
        evict(now, disks_.eviction_of(disk)
                       .relieve(catalog_, disks_.free_bytes(disk), keeper_test(now))
                       .victims);
    }
    drop_doubles(now);
    drop_obsolete(now, now, obsolete_per_upkeep_max);
  }
  host_.settle(now);
}

std::vector<Digest> Inventory::disk_changed(TimePoint now, const DiskStatus& status,
                                            cache::DiskId disk) {
  const bool was_readable = disks_.status_of(disk).is_readable();
  disks_.set_status(disk, status);
  catalog_.set_fixed(disk, disks_.count() > 1 && !status.is_writable());
  std::vector<Digest> lost;
  if (was_readable == status.is_readable()) return lost;
  if (disks_.count() == 1) {
    for (const auto& [serial, digest] : announced_by_age_)
      host_.announce(now, digest, status.is_readable() ? size_here(digest) : std::nullopt);
  } else if (!status.is_readable()) {
    std::vector<cache::CopyKey> copies;
    for (const auto& [key, copy] : catalog_.copies()) {
      if (copy.disk == disk && (!key.origin || copy.users == 0)) copies.push_back(key);
    }
    for (const cache::CopyKey& key : copies) {
      catalog_.erase(key);
      if (!key.origin) lost.push_back(key.digest);
    }
    for (const Digest& digest : lost) forget_blob(now, digest);
  }
  host_.settle(now);
  return lost;
}

DiskState Inventory::disk_state() const {
  return disk().state == DiskState::healthy && disk_room_bytes() == 0 ? DiskState::full
                                                                      : disk().state;
}

std::optional<std::uint64_t> Inventory::remove(TimePoint now, const Digest& digest) {
  std::vector<cache::Victim> victims;
  for (const auto& [key, copy] : catalog_.copies_of(digest)) {
    const bool under_way = key.origin && copy.users > 0;
    const bool is_held = !key.origin && (holds_.is_held(digest) || !knows_replicas_);
    if (!under_way && !is_held) victims.push_back({.copy = key, .bytes = copy.bytes});
  }
  if (victims.empty()) return std::nullopt;
  const std::uint64_t freed = evict(now, victims);
  host_.settle(now);
  return freed;
}

void Inventory::discard(TimePoint now, const Digest& digest) {
  if (catalog_.find_blob(digest) == nullptr || holds_.is_protected(digest) ||
      holds_.is_obsolete(digest))
    return;
  holds_.set_obsolete(digest, now);
  update_flags(digest);
  if (knows_replicas_) drop_obsolete(now, now, obsolete_per_upkeep_max);
  host_.settle(now);
}

std::uint64_t Inventory::collect_garbage(TimePoint now) {
  std::vector<cache::Victim> victims;
  for (const auto& [key, copy] : catalog_.copies()) {
    const bool needless = key.origin || (copy.redundant && !copy.pinned && knows_replicas_ &&
                                         !superseded_.contains(key.digest));
    if (needless && copy.users == 0) victims.push_back({.copy = key, .bytes = copy.bytes});
  }
  const std::uint64_t freed = evict(now, victims);
  if (knows_replicas_) drop_obsolete(now, TimePoint::max(), SIZE_MAX);
  host_.settle(now);
  return freed;
}

bool Inventory::is_committing(const Digest& digest) const {
  for (const auto& [key, copy] : catalog_.copies_of(digest)) {
    if (key.origin && copy.users > 0 && copy.held.all()) return true;
  }
  return being_written_.contains(digest);
}

std::optional<std::uint64_t> Inventory::size_here(const Digest& digest) const {
  if (const auto* own = catalog_.find_blob(digest)) return own->size;
  if (const auto slice = slices_.find(digest)) return slice->size;
  const auto other = other_store_.find(digest);
  return other == other_store_.end() ? std::nullopt : std::optional(other->second.size);
}

std::uint64_t Inventory::quota_room_bytes() const {
  return catalog_.quota_bytes() - std::min(catalog_.quota_bytes(), catalog_.kept_bytes());
}

std::uint64_t Inventory::spare_bytes() const {
  const std::uint64_t taken = catalog_.disk_bytes() + catalog_.reserved() + uncommitted_bytes();
  return std::min(disks_.spare_bytes(),
                  catalog_.quota_bytes() - std::min(catalog_.quota_bytes(), taken));
}

void Inventory::set_superseded(std::set<Digest> blobs) {
  std::vector<Digest> changed;
  std::ranges::set_symmetric_difference(superseded_, blobs, std::back_inserter(changed));
  superseded_ = std::move(blobs);
  for (const Digest& digest : changed) update_own_flags(digest);
}

Holdings Inventory::holdings() const {
  return {{"partial_files", partials_.size()},
          {"reserved_bytes", catalog_.reserved()},
          {"uncommitted_bytes", uncommitted_bytes()},
          {"writes", being_written_.size()},
          {"holds", holds_.written_count()}};
}

void Inventory::update_flags(const Digest& digest) {
  update_own_flags(digest);
  if (slices_.slice_count() == 0) return;
  // A replica always has a file of its own.
  const bool is_wanted = holds_.is_protected(digest) && !holds_.is_replica(digest);
  for (const Digest& whole : slices_.set_wanted(digest, is_wanted)) update_own_flags(whole);
}

void Inventory::update_own_flags(const Digest& digest) {
  if (!catalog_.set_pinned(digest, holds_.is_protected(digest) || has_needed_slices(digest)))
    return;
  catalog_.set_redundant(digest, other_store_.contains(digest) || holds_.is_obsolete(digest) ||
                                     superseded_.contains(digest));
}

void Inventory::blob_stored(TimePoint now, const Digest& digest, std::uint64_t size) {
  if (holds_.clear_damaged(digest))
    host_.execute(RemoveBlob{digest, RemoveBlob::Files::replaced_damaged});
  update_flags(digest);
  if (slices_.find(digest)) sliced_copies_.insert(digest);
  const auto kind = expected_kinds_.extract(digest);
  if (kind) catalog_.set_kind(digest, kind.mapped());
  if (announces_parts() || (!kind && !is_piece(digest))) announce(now, digest, size);
  report_change(digest);
}

void Inventory::forget_blob(TimePoint now, const Digest& digest) {
  cache::SliceTable::Parts gone = slices_.remove(digest);
  gone.emplace_back(digest, 0);
  for (const auto& [blob, size] : gone) {
    if (size_here(blob)) {
      update_flags(blob);  // another whole may be needed now
    } else {
      host_.serve(now, blob, std::nullopt);
      withdraw(now, blob);
    }
    report_change(blob);
  }
}

void Inventory::announce(TimePoint now, const Digest& digest, std::uint64_t size) {
  if (announced_.try_emplace(digest, next_serial_).second)
    announced_by_age_.emplace(next_serial_++, digest);
  if (announced_.size() > limits::ids_per_origin_max)
    withdraw(now, announced_by_age_.begin()->second);
  if (disk().is_readable()) host_.announce(now, digest, size);
}

void Inventory::withdraw(TimePoint now, Digest digest) {
  if (const auto entry = announced_.extract(digest)) announced_by_age_.erase(entry.mapped());
  host_.announce(now, digest, std::nullopt);
}

std::optional<cache::DiskId> Inventory::evict_anywhere(std::uint64_t bytes,
                                                       const cache::CopyKey* spare,
                                                       const cache::Newcomer& newcomer) {
  for (const cache::DiskId disk : disks_.candidates(space_of(bytes))) {
    if (evict_for(disk, bytes, spare, newcomer)) return disk;
  }
  return std::nullopt;
}

bool Inventory::evict_for(cache::DiskId disk, std::uint64_t bytes, const cache::CopyKey* spare,
                          const cache::Newcomer& newcomer, std::uint64_t written_bytes) {
  if (!disks_.takes_blobs(disk)) return false;
  const TimePoint now = newcomer.now;
  // On a slow disk, segments that wait for their commit can take all the room of segments.
  cache::Newcomer counted = newcomer;
  const bool may_evict = bytes + catalog_.overhead_of(bytes) + unmeasured_bytes_max >
                         std::min(spare_bytes(), disks_.spare_bytes(disk));
  if (may_evict && newcomer.kind == cache::CopyKind::segment) {
    for (const auto& [swarm, partial] : partials_) {
      if (expected_kinds_.contains(partial.key.digest)) counted.other_open_bytes += partial.size;
    }
  }
  const auto plan = [&](std::uint64_t free_bytes) {
    return disks_.eviction_of(disk).make_room(catalog_, bytes, free_bytes, keeper_test(now), spare,
                                              counted);
  };
  const std::uint64_t free = disks_.free_bytes(disk, written_bytes);
  const std::uint64_t min_free = disks_.min_free_bytes(disk);
  // A download that meets a full disk bypasses the cache, but an upload fails.
  const bool wants_margin = written_bytes > 0 && knows_replicas_ && min_free < unmeasured_bytes_max;
  auto room = plan(wants_margin ? free - std::min(free, unmeasured_bytes_max - min_free) : free);
  if (wants_margin && !room.possible) room = plan(free);
  if (!knows_replicas_) return room.possible && room.victims.empty();
  evict(now, room.victims);
  return room.possible;
}

std::uint64_t Inventory::evict(TimePoint now, const std::vector<cache::Victim>& victims) {
  std::uint64_t freed = 0;
  for (const auto& victim : victims) {
    ++evictions_;
    freed += victim.bytes;
    WAGGLE_ASSERT(victim.copy.origin || !holds_.is_held(victim.copy.digest));
    const cache::DiskId disk = catalog_.copies().at(victim.copy).disk;
    catalog_.erase(victim.copy);
    if (victim.copy.origin) {
      host_.execute(RemovePartial{victim.copy.digest, *victim.copy.origin, disk});
      continue;
    }
    const Digest& digest = victim.copy.digest;
    forget_blob(now, digest);
    // A sidecar saves hashing a large blob again if containerd has it, or gets it later.
    const bool keeps_sidecar =
        other_store_.contains(digest) ||
        (victim.bytes >= limits::single_chunk_below && !holds_.is_obsolete(digest));
    host_.execute(RemoveBlob{
        digest, keeps_sidecar ? RemoveBlob::Files::blob : RemoveBlob::Files::blob_and_sidecar});
  }
  return freed;
}

void Inventory::drop_doubles(TimePoint now) {
  std::vector<cache::Victim> victims;
  for (const auto& [digest, other] : other_store_) {
    if (now - other.since < double_copy_max_) continue;
    const cache::CopyEntry* own = catalog_.find_blob(digest);
    if (own != nullptr && own->users == 0 && !own->pinned)
      victims.push_back({.copy = {digest, std::nullopt}, .bytes = own->bytes});
  }
  evict(now, victims);
}

void Inventory::drop_obsolete(TimePoint now, TimePoint due, std::size_t count_max) {
  for (const Digest& digest : holds_.take_due(due, count_max)) {
    const cache::CopyEntry* own = catalog_.find_blob(digest);
    if (own != nullptr && own->users > 0) {
      holds_.set_obsolete(digest, now + obsolete_time_min);
      continue;
    }
    if (holds_.clear_damaged(digest)) host_.execute(RemoveBlob{digest, RemoveBlob::Files::damaged});
    if (own == nullptr || own->pinned) {
      update_flags(digest);
      continue;
    }
    catalog_.erase({digest, std::nullopt});
    forget_blob(now, digest);
    host_.execute(RemoveBlob{digest, RemoveBlob::Files::blob_and_sidecar});
  }
}

cache::KeeperTest Inventory::keeper_test(TimePoint now) {
  if (now - keepers_since_ > keeper_verdict_age_max) {
    keepers_ = {};
    keepers_since_ = now;
  }
  return [this, tests = std::size_t{0}](const Digest& digest) mutable {
    if (may_be_in_use_ && may_be_in_use_(digest)) return true;
    if (++tests > keeper_tests_max) return false;
    if (keepers_.contains(digest)) return true;
    if (!cache::is_keeper(id_key_, self_, host_.holders_of(digest), digest)) return false;
    keepers_.insert(digest);
    return true;
  };
}

}  // namespace waggle::node
