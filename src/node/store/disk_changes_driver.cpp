// The blobs of a disk that is lost take the way of damaged ones, but their files are left alone.
#include "node/store/disk_changes_driver.hpp"

#include "base/user_text.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {

using cache::DiskId;

cache::Recovered DiskChanges::recover() {
  for (DiskId disk = 1; disk < store_.disks().count(); ++disk) {
    const DiskStatus& status = store_.watch(disk).status();
    core_.inventory().disk_changed(core_.now(), status, disk);
    payload_.disk_changed(status, disk);
    if (status.state != DiskState::healthy && store_.disks().is_listed(disk))
      log_status(disk, status, 0);
  }
  return merge(store_.take_scans());
}

cache::Recovered DiskChanges::merge(std::vector<cache::Recovered> scans) {
  cache::Recovered surplus;
  cache::Recovered found = store_.disks().merge(std::move(scans), surplus);
  for (const cache::StoredBlob& blob : surplus.blobs)
    payload_.remove_surplus(blob.digest, blob.disk);
  for (const cache::StoredPartial& partial : surplus.partials)
    payload_.remove_partial(partial.digest, partial.origin, partial.disk);
  return found;
}

void DiskChanges::start(std::function<void()> changed) {
  changed_ = std::move(changed);
  std::vector<std::uint64_t> free_bytes;
  for (DiskId disk = 0; disk < store_.disks().count(); ++disk) {
    free_bytes.push_back(store_.free_share_of(disk));
    if (!store_.disks().is_listed(disk)) warn_of_unlisted(disk);
  }
  core_.inventory().disks_free(core_.now(), free_bytes);
  payload_.on_moved(
      [this](const Digest& digest, DiskId disk) { core_.inventory().content_moved(digest, disk); });
  for (DiskId disk = 0; disk < store_.disks().count(); ++disk) {
    DiskWatch::Callbacks callbacks;
    callbacks.changed = std::bind_front(&DiskChanges::handle_status, this, disk);
    callbacks.measured = [this, disk] {
      core_.inventory().disk_measured(store_.free_share_of(disk), disk);
    };
    if (store_.disks().count() > 1)
      callbacks.found = std::bind_front(&DiskChanges::handle_return, this, disk);
    store_.watch(disk).start(std::move(callbacks));
  }
}

void DiskChanges::handle_status(DiskId disk, const DiskStatus& status) {
  Inventory& inventory = core_.inventory();
  const DiskState before = inventory.disks().status_of(disk).state;
  const bool is_gone = store_.disks().count() > 1 && !status.is_readable();
  std::vector<Digest> lost;
  core_.input([&](TimePoint now, transfer::Exchange& exchange) {
    lost = inventory.disk_changed(now, status, disk);
    if (status.state == DiskState::hung || is_gone)
      exchange.store_hung(now, [&](SwarmId swarm) { return inventory.disk_of(swarm) == disk; });
  });
  payload_.disk_changed(status, disk);
  if (status.state != before || !lost.empty()) log_status(disk, status, lost.size());
  for (const Digest& digest : lost) local_.report_lost(digest);
  changed_();
}

void DiskChanges::handle_return(DiskId disk, cache::Recovered scan) {
  Inventory& inventory = core_.inventory();
  inventory.disk_resized(disk, store_.disk_configs().at(disk).min_free_bytes, store_.quota_bytes());
  // Their downloads have gone on elsewhere.
  for (const cache::StoredPartial& partial : std::exchange(scan.partials, {}))
    payload_.remove_partial(partial.digest, partial.origin, disk);
  std::vector<cache::Recovered> scans(store_.disks().count());
  scans[disk] = std::move(scan);
  const cache::Recovered found = merge(std::move(scans));
  for (const Digest& digest : found.damaged) {
    if (inventory.catalog().find_blob(digest) == nullptr)
      inventory.content_damaged(core_.now(), digest);
  }
  for (const cache::StoredBlob& blob : found.blobs) {
    if (inventory.catalog().find_blob(blob.digest) == nullptr)
      inventory.content_found(core_.now(), blob.digest, blob.size, TimePoint(), false, disk);
  }
  core_.pump();
  logger(LogModule::cache)
      .info("{} holds {} blobs", store_.disks().at(disk).data_dir(), found.blobs.size());
  changed_();
}

void DiskChanges::log_status(DiskId disk, const DiskStatus& status, std::size_t lost_count) const {
  const std::string& path = store_.disks().at(disk).data_dir();
  if (status.state == DiskState::healthy)
    return logger(LogModule::cache).info("the disk of {} works again", path);
  std::string effect = "clients are served from peers and origins";
  if (store_.disks().count() > 1 && core_.inventory().disk().is_writable())
    effect = "new content goes to the other disks";
  if (lost_count > 0) effect = fmt::format("it had {} blobs, and {}", lost_count, effect);
  logger(LogModule::cache)
      .warn("the disk of {} is {}{}{}; {}. Run `waggle doctor`", path, to_text(status.state),
            status.problem.empty() ? "" : ": ", status.problem, effect);
}

void DiskChanges::warn_of_unlisted(DiskId disk) const {
  const std::string& path = store_.disks().at(disk).data_dir();
  const cache::DiskUse& use = core_.inventory().catalog().use_of(disk);
  if (use.blobs == 0 && core_.inventory().holds().damaged().empty()) store_.forget(disk);
  if (!store_.watch(disk).status().is_readable()) {
    logger(LogModule::cache)
        .warn(
            "{} was removed from cache.disks and cannot be read; what is left there is not used. "
            "If `waggle objects status` reports lost objects, list it again",
            path);
  } else if (use.blobs > 0) {
    logger(LogModule::cache)
        .warn(
            "{} is not in cache.disks, but {} blobs ({}) are left there, perhaps the only replicas "
            "of "
            "objects; they are still served. Run `waggle doctor` before you take it away",
            path, use.blobs, format_bytes(use.bytes));
  }
}

}  // namespace waggle::node
