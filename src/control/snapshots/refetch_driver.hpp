// Gets lost blobs back, for mounts and pins.
#pragma once

#include "control/snapshots/snapshot.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <string>
#include <vector>

namespace waggle::content {
class BlobStore;
}

namespace waggle::node {

class CoreLoop;

/// Starts a job that fetches these files of a snapshot from their origin. Without paths, it repeats
/// the job that has pinned the snapshot, which also brings back its other parts.
using Refetch = std::function<void(const Snapshot& snapshot, std::vector<std::string> paths)>;

/// The name of this very version, if the protocol has one: a branch or a tag may have moved.
[[nodiscard]] std::string exact_name_of(const std::string& shown, const std::string& version);

/// Reads a blob from its holders into the cache, if it has any and there is room.
boost::asio::awaitable<void> fetch_from_holders(CoreLoop* core, content::BlobStore* store,
                                                Digest digest);

}  // namespace waggle::node
