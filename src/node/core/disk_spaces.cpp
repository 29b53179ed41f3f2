// Sizes are subtracted with a floor of zero, because measurements lag behind the catalog.
#include "node/core/disk_spaces.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

using cache::DiskId;

/// So many of the oldest copies decide which full disk evicts.
constexpr std::size_t oldest_copies_max = 1024;

std::uint64_t rest_of(std::uint64_t bytes, std::uint64_t taken) {
  return bytes - std::min(bytes, taken);
}

}  // namespace

DiskSpaces::DiskSpaces(const std::vector<DiskConfig>& disks, const cache::Catalog& catalog)
    : catalog_(catalog) {
  for (const DiskConfig& disk : disks) {
    if (disk.is_listed) listed_.push_back(static_cast<DiskId>(disks_.size()));
    disks_.push_back({disk.min_free_bytes, disk.is_listed});
  }
  WAGGLE_ASSERT(!listed_.empty());
}

void DiskSpaces::set_status(DiskId disk, const DiskStatus& status) {
  disks_.at(disk).status = status;
  status_ = status_of(cache::home_disk);
  if (count() == 1) return;
  const auto state_of_disk = [this](DiskId one) { return status_of(one).state; };
  if (status_.is_writable()) status_ = status_of(std::ranges::min(listed_, {}, state_of_disk));
  status_.state = std::min(status_.state, DiskState::failed);
  status_.reads = DiskState::healthy;
}

void DiskSpaces::measured(DiskId disk, std::uint64_t free_bytes, std::uint64_t evictions) {
  Disk& own = disks_.at(disk);
  own.doubts -= std::min(own.doubts, 1U);
  // The bound keeps the sums from overflowing.
  const std::uint64_t least =
      std::min(free_bytes, UINT64_MAX / 2 / count()) + catalog_.use_of(disk).bytes;
  // Some of the uncommitted bytes may not be on the disk yet, which must not pass for a gain.
  const std::uint64_t unwritten = std::exchange(own.unwritten_bytes_max, own.unwritten_bytes);
  const std::uint64_t space = std::clamp(own.space_bytes, rest_of(least, unwritten),
                                         least + own.uncommitted.count() + own.undeleted_bytes);
  own.undeleted_bytes -= std::exchange(own.deleted_bytes, 0);
  const std::uint64_t previous = std::exchange(own.measured_space_bytes, space);
  // Files that were just evicted may still be on the disk, so a loss must be measured twice.
  const bool has_evicted = std::exchange(own.measured_evictions, evictions) != evictions;
  own.space_bytes = has_evicted ? std::max(space, previous) : space;
}

bool DiskSpaces::has_substitute(std::uint64_t bytes) const {
  return std::ranges::any_of(listed_, [this](DiskId disk) { return is_suspect(disk); }) &&
         std::ranges::any_of(listed_, [&](DiskId disk) {
           return !is_suspect(disk) && takes_blobs(disk) && room_bytes(disk) >= bytes;
         });
}

void DiskSpaces::taken(std::uint64_t bytes) {
  for (const DiskId disk : listed_)
    disks_[disk].space_bytes = rest_of(disks_[disk].space_bytes, bytes / listed_.size());
}

void DiskSpaces::returned(std::uint64_t bytes) {
  for (const DiskId disk : listed_) {
    disks_[disk].space_bytes += bytes / listed_.size();
    disks_[disk].undeleted_bytes += bytes / listed_.size();
  }
}

void DiskSpaces::deleted(std::uint64_t bytes) {
  for (const DiskId disk : listed_) {
    Disk& own = disks_[disk];
    own.deleted_bytes += (bytes + listed_.size() - 1) / listed_.size();
    WAGGLE_ASSERT(own.deleted_bytes <= own.undeleted_bytes || listed_.size() > 1);  // rounded
    own.deleted_bytes = std::min(own.deleted_bytes, own.undeleted_bytes);
  }
}

void DiskSpaces::set_unwritten(std::uint64_t bytes) {
  for (const DiskId disk : listed_) {
    Disk& own = disks_[disk];
    own.unwritten_bytes = bytes / listed_.size();
    own.unwritten_bytes_max = std::max(own.unwritten_bytes_max, own.unwritten_bytes);
  }
}

void DiskSpaces::assume_written() {
  for (Disk& disk : disks_) disk.unwritten_bytes_max = disk.unwritten_bytes;
}

DiskState DiskSpaces::state_of(DiskId disk) const {
  const DiskState state = status_of(disk).state;
  return state == DiskState::healthy && takes_blobs(disk) && room_bytes(disk) == 0 ? DiskState::full
                                                                                   : state;
}

std::uint64_t DiskSpaces::uncommitted_bytes() const {
  std::uint64_t bytes = 0;
  for (const Disk& disk : disks_) bytes += disk.uncommitted.count();
  return bytes;
}

std::uint64_t DiskSpaces::free_bytes(DiskId disk, std::uint64_t written_bytes) const {
  const Disk& own = disks_.at(disk);
  return rest_of(own.space_bytes + written_bytes,
                 catalog_.use_of(disk).bytes + own.uncommitted.count());
}

std::uint64_t DiskSpaces::spare_bytes(DiskId disk) const {
  if (count() > 1 && !takes_blobs(disk)) return 0;
  return rest_of(rest_of(free_bytes(disk), min_free_bytes(disk)), catalog_.use_of(disk).reserved);
}

std::uint64_t DiskSpaces::spare_bytes() const {
  std::uint64_t bytes = 0;
  for (const DiskId disk : listed_) bytes += spare_bytes(disk);
  return bytes;
}

std::uint64_t DiskSpaces::room_bytes(DiskId disk) const {
  if (!takes_blobs(disk)) return 0;
  const cache::DiskUse& use = catalog_.use_of(disk);
  return rest_of(free_bytes(disk) + use.bytes - use.pinned_bytes, min_free_bytes(disk));
}

std::uint64_t DiskSpaces::room_bytes() const {
  std::uint64_t bytes = 0;
  for (const DiskId disk : listed_) bytes += room_bytes(disk);
  return bytes;
}

std::uint64_t DiskSpaces::largest_room_bytes() const {
  std::uint64_t bytes = 0;
  for (const DiskId disk : listed_) bytes = std::max(bytes, room_bytes(disk));
  return bytes;
}

std::vector<std::size_t> DiskSpaces::eviction_turns() const {
  std::vector<std::size_t> turns(count(), oldest_copies_max);
  std::size_t turn = 0;
  for (const auto& use : catalog_.by_use()) {
    turns[use.entry->disk] = std::min(turns[use.entry->disk], turn);
    if (++turn == oldest_copies_max) break;
  }
  return turns;
}

std::vector<DiskId> DiskSpaces::candidates(std::uint64_t bytes) const {
  std::vector<DiskId> disks = listed_;
  std::erase_if(disks, [this](DiskId disk) { return !takes_blobs(disk); });
  if (disks.size() < 2) return disks;
  const auto must_evict = [&](DiskId disk) { return spare_bytes(disk) < bytes; };
  const std::vector<std::size_t> turns =
      std::ranges::all_of(disks, must_evict) ? eviction_turns() : std::vector<std::size_t>(count());
  std::ranges::sort(disks, {}, [&](DiskId disk) {
    const std::uint64_t writers = catalog_.use_of(disk).downloads + disks_[disk].writers.count();
    return std::tuple(is_suspect(disk), must_evict(disk), room_bytes(disk) < bytes,
                      status_of(disk).state, writers, turns[disk], UINT64_MAX - spare_bytes(disk),
                      disk);
  });
  return disks;
}

}  // namespace waggle::node
