// What a mount takes of the disk besides its blobs. A core.
#pragma once

#include "trees/tree_manifest.hpp"

#include <algorithm>
#include <cstdint>

namespace waggle::node {

struct TreeSpace {
  static constexpr std::uint64_t block_bytes = 4096;
  /// Of a name in a directory, with the directory's unused room.
  static constexpr std::uint64_t entry_bytes = 64;

  std::uint64_t shared = 0;  ///< the copied files, which all mounts of a version have in common
  std::uint64_t own = 0;     ///< directories, names and symbolic links

  /// An inode counts as a block, so that empty files have a limit too.
  [[nodiscard]] static std::uint64_t of_file(std::uint64_t size) {
    return std::max<std::uint64_t>((size + block_bytes - 1) / block_bytes, 1) * block_bytes;
  }

  [[nodiscard]] static TreeSpace of(const mirror::TreeManifest& manifest) {
    TreeSpace space;
    for (const mirror::TreeEntry& entry : manifest.entries) {
      space.own += entry_bytes + entry.path.size() - (entry.path.rfind('/') + 1) +
                   (entry.is_file() ? 0 : block_bytes);
      if (entry.is_file() && manifest.is_copied(entry)) space.shared += of_file(entry.size);
    }
    return space;
  }
};

}  // namespace waggle::node
