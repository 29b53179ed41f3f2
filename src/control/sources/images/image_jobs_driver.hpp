// `waggle warm`, `mount` and `unpin` for images.
#pragma once

#include "control/engine/job_source_driver.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/registries.hpp"

namespace waggle::node {

/// A pin covers the image's manifests and blobs, and replaces an earlier pin of the same name.
[[nodiscard]] std::unique_ptr<JobSource> make_image_source(const JobContext& job,
                                                           mirror::Registries& registries,
                                                           const mirror::ImageName& image);
[[nodiscard]] std::shared_ptr<CacheJob> make_image_unpinning(const JobDeps& deps,
                                                             mirror::Registries& registries,
                                                             const mirror::ImageName& image,
                                                             std::shared_ptr<JobProgress> progress);

/// Pin files may spell a name in another way, such as with index.docker.io.
[[nodiscard]] inline bool is_pinned_as(const cache::ImagePin& image, const std::string& name) {
  const auto parsed = mirror::ImageName::parse(image.name);
  return parsed && parsed->to_string() == name;
}

}  // namespace waggle::node
