// Which paths a volume has. Format: docs/reference/cache-format.md.
#pragma once

#include "control/snapshots/snapshot.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {

/// All paths are relative to the tree's root. The snapshots must outlive the object.
struct VolumeLayout {
  std::vector<std::pair<std::string, const SnapshotEntry*>> files;
  std::map<std::string, std::string> texts;  ///< files that waggled writes, with their content
  std::set<std::string> directories{""};

  void add_files(const Snapshot& snapshot, const std::string& prefix = {});
  /// As one repository of a Hugging Face cache. @param listing  the snapshot's, if it has one
  void add_repository(const Snapshot& snapshot,
                      const std::optional<mirror::StoredListing>& listing);

 private:
  void add_parents(const std::string& path);
};

}  // namespace waggle::node
