// Names the limit that is reached: the disk or the quota.
#include "control/snapshots/room_problem.hpp"

#include "base/user_text.hpp"
#include "node/core/inventory.hpp"

namespace waggle::node {

std::string room_problem(const Inventory& inventory, std::uint64_t bytes,
                         std::uint64_t tree_bytes) {
  const cache::Catalog& catalog = inventory.catalog();
  if (bytes + tree_bytes > inventory.disk_room_bytes() && bytes <= inventory.quota_room_bytes())
    return "the disk is too full; this needs " + format_bytes(bytes + tree_bytes) + ", and only " +
           format_bytes(inventory.disk_room_bytes()) +
           " are free or can be evicted above cache.min_free; free some space";
  return "the cache is full; " + format_bytes(catalog.pinned_disk_bytes() + catalog.reserved()) +
         " of its " + format_bytes(catalog.quota_bytes()) + " cannot be evicted, and this needs " +
         format_bytes(bytes) + "; raise cache.max_bytes";
}

}  // namespace waggle::node
