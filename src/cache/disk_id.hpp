// The number of one of the store's disks, valid while the process runs.
#pragma once

#include <cstddef>
#include <cstdint>

namespace waggle::cache {

using DiskId = std::uint8_t;

/// node.data_dir. It is always a disk of the store, but takes new blobs only if it is listed.
inline constexpr DiskId home_disk = 0;
/// Of cache.disks. As many may have been removed from it.
inline constexpr std::size_t listed_disks_max = 64;
/// With the data directory, and those that were listed earlier.
inline constexpr std::size_t disks_max = 2 * listed_disks_max + 1;

}  // namespace waggle::cache
