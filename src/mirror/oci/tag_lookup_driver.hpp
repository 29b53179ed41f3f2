// Asks a registry which manifest a tag names.
#pragma once

#include "http/client/upstream_driver.hpp"
#include "mirror/oci/registries.hpp"

#include <functional>

namespace waggle::mirror {

using HeadObserver = std::function<void(const Result<UpstreamHead>&)>;

[[nodiscard]] UpstreamTarget tag_target(const TagRequest& request);

/// Sends HEAD. If that does not give digest and size, it GETs the manifest and hashes it, as
/// containerd does. Once the registry has answered 200, every failure is MirrorError::rejected, so
/// that the caller never takes it for an outage.
/// @param observe  sees the head of each response
[[nodiscard]] boost::asio::awaitable<Result<ResolvedTag>> look_up_tag(UpstreamDriver& upstream,
                                                                      const UpstreamTarget& target,
                                                                      HeadObserver observe);

}  // namespace waggle::mirror
