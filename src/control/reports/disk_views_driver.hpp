// The disks of the cache for the status, the metrics and `waggle doctor`.
#pragma once

#include "ops/disk_info.hpp"

#include <vector>

namespace waggle::node {

class DataStore;
class Inventory;

/// The listed disks, and the others that have or may have content. Touches no disk.
[[nodiscard]] std::vector<ops::DiskInfo> disk_views(DataStore& store, const Inventory& inventory);

}  // namespace waggle::node
