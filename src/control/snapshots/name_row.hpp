// A row of `waggle ls --names`.
#pragma once

#include "base/ids.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace waggle::node {

/// One snapshot on one node.
struct NameRow {
  std::string name;
  std::string version;
  std::string selection{};
  std::uint64_t bytes = 0;
  std::uint64_t have_bytes = 0;
  bool is_complete = false;
  bool is_pinned = false;
  bool is_mounted = false;
  bool is_loose = false;   ///< no snapshot, but the files that clients have fetched under this name
  bool is_secret = false;  ///< its node's ops port would not show it
  /// The other nodes that have all its blobs, by the content index. Not sent.
  std::vector<NodeId> holders{};
  bool operator==(const NameRow&) const = default;
};

}  // namespace waggle::node
