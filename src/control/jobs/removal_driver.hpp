// `waggle rm` for a name of any kind.
#pragma once

#include "control/engine/job_driver.hpp"
#include "control/snapshots/snapshot.hpp"
#include "naming/content_name.hpp"

#include <functional>
#include <memory>
#include <set>
#include <string>

namespace waggle::node {

class NamedContent;

struct RemovalRequest {
  mirror::ContentName name;
  /// Deletes this node's copies of a blob, and adds their bytes or the problem to the progress.
  std::function<void(const Digest&, JobProgress&)> remove;
  /// Optional. Finds a model's blobs and its commit if this node has no snapshot or pin of it.
  /// @return why they may be incomplete, or empty
  std::function<boost::asio::awaitable<std::string>(std::set<Digest>*, std::string*)> find_blobs{};
};

/// Removes the snapshots and pins of that name, and deletes the cached blobs that belong to no
/// other one. Fails, and changes nothing, if one of the snapshots is mounted. Replicas and
/// containerd's blobs stay. @param named  must outlive the job
[[nodiscard]] std::shared_ptr<CacheJob> make_removal(const JobDeps& deps, NamedContent& named,
                                                     RemovalRequest request,
                                                     std::shared_ptr<JobProgress> progress);

/// The pins that `name` means.
[[nodiscard]] cache::PinTable::Filter pins_named(
    mirror::ContentName name, const std::map<std::string, SnapshotPtr>& snapshots);

}  // namespace waggle::node
