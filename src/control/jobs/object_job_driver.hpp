// `waggle warm` and `unpin` for the objects below a prefix, and for a URL.
#pragma once

#include "control/jobs/job_driver.hpp"
#include "control/jobs/warm_directory.hpp"
#include "mirror/object_reference.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror::s3 {
class ObjectReads;
}

namespace waggle::node {

struct ObjectWarmRequest {
  mirror::ObjectReference objects;
  mirror::ModelFilter filter;
  bool pin = false;
  std::optional<WarmDirectory> to{};
};

/// A pin covers the versions that the job has read. Once all are here it replaces the pin of an
/// earlier job with the same name and filter; a job that fails leaves the pins as they were.
/// @param reads  must outlive the job's cancel()
[[nodiscard]] std::shared_ptr<CacheJob> make_object_warm(const JobDeps& deps,
                                                         mirror::s3::ObjectReads& reads,
                                                         ObjectWarmRequest request,
                                                         std::shared_ptr<JobProgress> progress);

/// Removes the pins of this prefix and of longer ones, or those of this URL with any query. Ends
/// `progress`, whose size is that of the blobs that lost their last pin.
void unpin_objects(const JobDeps& deps, const mirror::ObjectReference& objects,
                   std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
