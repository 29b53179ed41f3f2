// The sizes are those of the last probes.
#include "control/reports/disk_views_driver.hpp"

#include "base/text.hpp"
#include "node/core/inventory.hpp"
#include "node/store/data_store_driver.hpp"

namespace waggle::node {

std::vector<ops::DiskInfo> disk_views(DataStore& store, const Inventory& inventory) {
  std::vector<ops::DiskInfo> views;
  const DiskSpaces& disks = inventory.disks();
  for (cache::DiskId disk = 0; disk < disks.count(); ++disk) {
    const cache::DiskUse& use = inventory.catalog().use_of(disk);
    const DiskStatus& status = disks.status_of(disk);
    const DiskSize& size = store.watch(disk).size();
    if (!disks.is_listed(disk) && use.blobs == 0 &&
        (status.is_readable() || disk == cache::home_disk))
      continue;
    views.push_back({valid_utf8(store.disks().at(disk).data_dir()),
                     std::string(to_text(disks.state_of(disk))), valid_utf8(status.problem),
                     disks.is_listed(disk), use.blobs, use.bytes,
                     status.is_readable() ? size.free_bytes : 0, size.total_bytes,
                     status.is_readable() ? size.device : 0});
  }
  return views;
}

}  // namespace waggle::node
