// Start-up recovery of the store: lists the contents of the data directory and deletes what crashes
// left behind. Layout and formats: docs/internals/cache-format.md.
#pragma once

#include "base/bitfield.hpp"
#include "base/digest.hpp"
#include "base/error.hpp"
#include "cache/disk_id.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/store_paths.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace waggle::cache {

struct StoredBlob {
  Digest digest;
  std::uint64_t size = 0;
  std::int64_t last_use = 0;  ///< wall clock of the commit or the last touch() [s since the epoch]
  bool pinned = false;
  bool size_is_proven = false;  ///< a sidecar confirms `size`
  DiskId disk = home_disk;
};
struct StoredPartial {
  Digest digest;
  std::string origin;
  std::uint64_t size = 0;
  Bitfield held;  ///< journalled chunks; each is checked when first read
  std::uint64_t held_bytes = 0;
  std::int64_t last_use = 0;  ///< wall clock of the last write [s since the epoch]
  DiskId disk = home_disk;
};
struct Recovered {
  std::vector<StoredBlob> blobs;        ///< ascending by digest
  std::vector<StoredPartial> partials;  ///< ascending by (digest, origin)
  std::vector<Digest> pins;             ///< ascending; also of digests that are not stored
  std::size_t removed = 0;              ///< leftovers of crashes that were deleted
  std::size_t sidecars = 0;             ///< sidecar files that were found
  std::size_t orphan_sidecars = 0;      ///< those that remain without a blob
  std::vector<Digest> damaged;          ///< blobs that are set aside
};

/// Returns what is on disk after deleting leftovers. A blob counts as complete if it was renamed
/// into place and has the size that its sidecar records; others are set aside. Stops at the first
/// I/O error. Cost: one stat per blob and one journal replay per partial.
/// @param may_write  false: leftovers stay  @pre else the caller holds the lock, and no partial is
/// open
[[nodiscard]] Result<Recovered> recover_store(FileOps& ops, const StorePaths& paths,
                                              bool may_write = true);

}  // namespace waggle::cache
