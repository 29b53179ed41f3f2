// `waggle warm` and `waggle unpin` for images.
#pragma once

#include "control/jobs/job_driver.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/registries.hpp"

#include <cstdint>
#include <memory>

namespace waggle::node {

/// A pin covers the image's manifests and blobs. It replaces an earlier pin of the same name
/// once the whole image is here; a job that fails leaves the pins as they were.
enum class ImageJobMode : std::uint8_t { fetch, fetch_and_pin, unpin };

[[nodiscard]] std::shared_ptr<CacheJob> make_image_job(const JobDeps& deps,
                                                       mirror::Registries& registries,
                                                       const mirror::ImageName& image,
                                                       ImageJobMode mode,
                                                       std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
