// The one job from a name to files: `warm`, `mount`, `publish`, and `get` of a publication. Design:
// docs/internals/snapshots.md.
#pragma once

#include "control/engine/job_source_driver.hpp"

namespace waggle::node {

struct FetchRequest {
  WarmOptions options;
  /// One for each name. Is called again if the job runs a second time.
  std::function<JobSources(const JobContext&)> sources;
  std::shared_ptr<JobTarget> target{};  ///< set if the options have one
  /// Optional. The job has ended, and uses its target no more. Gets the first snapshot, or null
  /// after a failure.
  std::function<void(SnapshotPtr)> done{};
};

/// @pre the table has the job of the options
[[nodiscard]] std::shared_ptr<CacheJob> make_fetch_job(const JobDeps& deps, FetchRequest request);

}  // namespace waggle::node
