// One pass over the catalog's order of use; the keepers that it passed over go last.
#include "cache/eviction.hpp"

#include <algorithm>

namespace waggle::cache {
namespace {

/// The oldest idle partials beyond Eviction::partials_kept.
std::vector<Victim> surplus_partials(const Catalog& catalog, const CopyKey* spare) {
  const std::size_t partials = catalog.copies().size() - catalog.blob_count();
  std::vector<Victim> victims;
  for (const auto& use : catalog.by_use()) {
    if (partials - victims.size() <= Eviction::partials_kept) break;
    const CopyEntry& entry = *use.entry;
    const bool is_spared = spare != nullptr && use.copy == *spare;
    if (use.copy.origin && entry.users == 0 && !is_spared && !catalog.is_fixed(entry.disk))
      victims.push_back({.copy = use.copy, .bytes = entry.bytes, .keeper = false});
  }
  return victims;
}

}  // namespace

Eviction::Shortage Eviction::shortage(const Catalog& catalog, std::uint64_t bytes,
                                      std::uint64_t disk_free_bytes) const {
  // Sums of a few sizes below 2^50: no overflow, except from a configured limit, which is clamped.
  const std::uint64_t unwritten = catalog.use_of(config_.disk).reserved + bytes;
  const std::uint64_t promised = catalog.disk_bytes() + catalog.reserved() + bytes;
  const std::uint64_t over_quota =
      promised > catalog.quota_bytes() ? promised - catalog.quota_bytes() : 0;
  const std::uint64_t wanted_free =
      unwritten + std::min(config_.min_free_bytes, UINT64_MAX - unwritten);
  const std::uint64_t under_free =
      wanted_free > disk_free_bytes ? wanted_free - disk_free_bytes : 0;
  return {over_quota, under_free};
}

RoomDecision Eviction::choose(const Catalog& catalog, Shortage needed, const KeeperTest& is_keeper,
                              const CopyKey* spare, const Newcomer& newcomer) const {
  RoomDecision decision;
  const auto is_enough = [&] { return needed.of_quota == 0 && needed.of_disk == 0; };
  const auto helps = [&](const CopyEntry& entry) {
    return !catalog.is_fixed(entry.disk) &&
           (needed.of_quota > 0 || (needed.of_disk > 0 && entry.disk == config_.disk));
  };
  const auto take = [&](const CopyKey& key, const CopyEntry& entry, bool keeper) {
    // A partial without a chunk frees nothing, but its files go with the others of its age.
    decision.victims.push_back({.copy = key, .bytes = entry.bytes, .keeper = keeper});
    const std::uint64_t freed = entry.bytes + catalog.overhead_of(entry.size);
    needed.of_quota -= std::min(needed.of_quota, freed);
    if (entry.disk == config_.disk) needed.of_disk -= std::min(needed.of_disk, freed);
  };
  // On a full disk the cache is as large as it can get, whatever its quota is.
  const std::uint64_t room = catalog.disk_bytes() - catalog.pinned_disk_bytes();
  const bool has_share =
      catalog.segment_bytes() + newcomer.other_open_bytes >= room / 100 * segment_share_percent;
  const bool is_dispensable =
      newcomer.kind == CopyKind::duplicate_segment || newcomer.kind == CopyKind::unread_upload;
  std::vector<const Catalog::UseKey*> keepers;
  std::vector<const Catalog::UseKey*> descriptions;
  for (const auto& use : catalog.by_use()) {
    if (is_enough()) break;
    const CopyEntry& entry = *use.entry;
    if (entry.users > 0 || !helps(entry) || (spare != nullptr && use.copy == *spare)) continue;
    if (entry.kind == CopyKind::pinned_descriptions) {
      if (newcomer.kind == CopyKind::ordinary) descriptions.push_back(&use);
      continue;
    }
    const bool is_needed = use.rank == Catalog::Rank::needed;
    const bool is_in_demand = is_needed && newcomer.now - entry.last_use < idle_after;
    if (is_dispensable && is_in_demand) break;
    if (newcomer.kind == CopyKind::segment && is_in_demand && has_share &&
        entry.kind == CopyKind::ordinary)
      continue;
    // Only complete blobs are kept for the cluster, and not those that lie here twice.
    if (newcomer.kind == CopyKind::ordinary && is_needed && !use.copy.origin &&
        entry.kind == CopyKind::ordinary && is_keeper(use.copy.digest)) {
      keepers.push_back(&use);
    } else {
      take(use.copy, entry, false);
    }
  }
  for (const Catalog::UseKey* use : keepers) {
    if (helps(*use->entry)) take(use->copy, *use->entry, true);
  }
  for (const Catalog::UseKey* use : descriptions) {
    if (helps(*use->entry)) take(use->copy, *use->entry, false);
  }
  decision.possible = is_enough();
  return decision;
}

RoomDecision Eviction::make_room(const Catalog& catalog, std::uint64_t bytes,
                                 std::uint64_t disk_free_bytes, const KeeperTest& is_keeper,
                                 const CopyKey* spare, const Newcomer& newcomer) const {
  const Shortage needed = shortage(catalog, bytes + catalog.overhead_of(bytes), disk_free_bytes);
  const DiskUse& use = catalog.use_of(config_.disk);
  if (needed.of_quota > catalog.disk_bytes() - catalog.kept_bytes() ||
      needed.of_disk > use.bytes - use.pinned_bytes)
    return {};
  RoomDecision decision = choose(catalog, needed, is_keeper, spare, newcomer);
  if (!decision.possible) decision.victims.clear();
  if (decision.possible && decision.victims.empty())
    decision.victims = surplus_partials(catalog, spare);
  return decision;
}

RoomDecision Eviction::relieve(const Catalog& catalog, std::uint64_t disk_free_bytes,
                               const KeeperTest& is_keeper) const {
  Shortage needed = shortage(catalog, 0, disk_free_bytes);
  // Else each upkeep would pass all copies of the other disks in vain.
  const DiskUse& use = catalog.use_of(config_.disk);
  const bool is_possible = needed.of_disk <= use.bytes - use.pinned_bytes;
  if (use.bytes == use.pinned_bytes) needed.of_disk = 0;
  RoomDecision decision = choose(catalog, needed, is_keeper, nullptr, {});
  decision.possible = decision.possible && is_possible;
  return decision;
}

}  // namespace waggle::cache
