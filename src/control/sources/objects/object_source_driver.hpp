// The source of a job for the objects below a prefix, and for a URL.
#pragma once

#include "control/sources/objects/object_listing_driver.hpp"
#include "node/objects/segments/cached_segments_driver.hpp"

namespace waggle::node {

/// A pin covers the versions that the job has read, and replaces the pin of an earlier job with the
/// same name and filter. For a mount, an object of several pieces becomes one blob.
[[nodiscard]] std::unique_ptr<JobSource> make_object_source(const JobContext& job,
                                                            mirror::s3::ObjectReads& reads,
                                                            CachedSegments& copies,
                                                            ObjectRequest request);

}  // namespace waggle::node
