// `waggle warm` and `waggle unpin` for images.
#pragma once

#include "control/jobs/job_driver.hpp"
#include "control/jobs/snapshot_builder_driver.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/registries.hpp"

#include <memory>
#include <optional>

namespace waggle::node {

/// A pin covers the image's manifests and blobs, and replaces an earlier pin of the same name.
/// @param options  nullopt: the job unpins the image
[[nodiscard]] std::shared_ptr<CacheJob> make_image_job(const JobDeps& deps,
                                                       mirror::Registries& registries,
                                                       const mirror::ImageName& image,
                                                       const std::optional<WarmOptions>& options,
                                                       std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
