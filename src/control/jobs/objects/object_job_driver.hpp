// `waggle warm` for the objects below a prefix, and for a URL.
#pragma once

#include "content/blob_writer.hpp"
#include "control/jobs/job_driver.hpp"
#include "control/jobs/snapshot_builder_driver.hpp"
#include "mirror/object_reference.hpp"
#include "node/store/cached_segments_driver.hpp"
#include "objects/s3/signer.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror::s3 {
class ObjectReads;
}

namespace waggle::node {

struct ObjectJobDeps {
  JobDeps job;
  mirror::s3::ObjectReads& reads;
  content::BlobWriters& writers;
  CachedSegments& copies;
};

struct ObjectWarmRequest {
  mirror::ObjectReference objects;
  WarmOptions options;
  /// Set: the store must give each object to these credentials, which may be empty.
  std::optional<mirror::s3::Credentials> reader{};
};

/// A pin covers the versions that the job has read, and replaces the pin of an earlier job with the
/// same name and filter. For a mount, an object of several pieces becomes one blob.
[[nodiscard]] std::shared_ptr<CacheJob> make_object_warm(const ObjectJobDeps& deps,
                                                         ObjectWarmRequest request,
                                                         std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
