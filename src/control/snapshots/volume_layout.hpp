// Which paths a volume has. Format: docs/internals/cache-format.md.
#pragma once

#include "control/snapshots/snapshot.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"
#include "trees/tree_manifest.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {

struct VolumeFile {
  std::string path;
  std::uint64_t size = 0;
  Digest digest;
  Digest blob = digest;  ///< that has its bytes
  /// Set: the file is a copy of the blob from there on, with its own time. Else it is a hard link.
  std::optional<std::uint64_t> offset{};
  std::optional<bool> is_executable{};  ///< nullopt: its source has no modes, so either will do
  std::uint64_t modified_seconds = 0;
};

/// All paths are relative to the tree's root.
struct VolumeLayout {
  std::vector<VolumeFile> files;
  std::map<std::string, std::string> links;  ///< with their targets
  std::string problem;                       ///< why it cannot be built
  std::map<std::string, std::string> texts;  ///< files that waggled writes, with their content
  std::set<std::string> directories{""};

  void add_files(const Snapshot& snapshot, const std::string& prefix = {});
  void add_tree(const mirror::TreeManifest& manifest);
  /// As one repository of a Hugging Face cache. @param listing  the snapshot's, if it has one
  void add_repository(const Snapshot& snapshot,
                      const std::optional<mirror::StoredListing>& listing);
  void add_parents(const std::string& path);
};

}  // namespace waggle::node
