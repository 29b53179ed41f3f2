// The origin of one LFS file: the Hub, and the CDN that it redirects to.
#pragma once

#include "content/origin_driver.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <memory>

namespace waggle::mirror {

/// The ETag of all its responses. A file at a commit never changes, whatever a CDN calls it.
inline constexpr const char* hub_origin_etag = "\"immutable\"";

/// The Hub limits its requests but the CDN does not, so the signed URL is used until it fails.
/// @param endpoint  must outlive the origin
/// @param file      at a commit
[[nodiscard]] std::shared_ptr<const content::Origin> make_hub_origin(HubEndpoint& endpoint,
                                                                     const HubRoute& file,
                                                                     HubCaller caller,
                                                                     content::Supply supply);

}  // namespace waggle::mirror
