// Peers come first, because they need no credentials and cost the origin nothing.
#include "control/snapshots/pin_repairs_driver.hpp"

#include "content/blob_reader_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <algorithm>

namespace waggle::node {

void PinRepairs::disks_changed() {
  backoff_ = Backoff(pauses);
  next_repair_ = {};
}

std::vector<Digest> PinRepairs::missing_blobs() const {
  const Inventory& inventory = core_.inventory();
  std::vector<Digest> blobs = pins_.blobs();
  std::erase_if(blobs, [&inventory, empty = sha256_of({})](const Digest& blob) {
    return blob == empty || inventory.size_here(blob) ||
           inventory.catalog().is_being_downloaded(blob) || inventory.is_committing(blob);
  });
  return blobs;
}

boost::asio::awaitable<void> PinRepairs::repair() {
  if (is_running_ || core_.is_paused() || !core_.inventory().disk().is_writable()) co_return;
  const std::vector<Digest> missing = missing_blobs();
  if (std::exchange(missing_count_, missing.size()) != missing.size()) disks_changed();
  if (missing.empty() || core_.now() < next_repair_) co_return;
  is_running_ = true;
  for (const Digest& blob : missing) {
    if (pins_.is_pinned(blob) && !core_.inventory().size_here(blob))
      co_await fetch_from_holders(&core_, &store_, blob);
  }
  refetch();
  next_repair_ = core_.now() + backoff_.next_delay();
  is_running_ = false;
}

void PinRepairs::refetch() {
  const std::vector<Digest> missing = missing_blobs();
  for (const auto& [id, snapshot] : snapshots_.all()) {
    const auto is_lost = [&](const SnapshotEntry& entry) {
      return std::ranges::binary_search(missing, entry.digest) &&
             pins_.holds(snapshot->pin, entry.digest) && !store_.is_available(entry.digest);
    };
    std::vector<std::string> paths;
    for (const SnapshotEntry& file : snapshot->files) {
      if (is_lost(file)) paths.push_back(file.path);
    }
    if (!refetch_ || Publication::of(*snapshot)) continue;
    if (std::ranges::any_of(snapshot->parts, is_lost)) {
      refetch_(*snapshot, {});
    } else if (!paths.empty()) {
      refetch_(*snapshot, std::move(paths));
    }
  }
}

}  // namespace waggle::node
