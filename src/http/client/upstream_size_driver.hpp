// Finds the size of content at registries that send no Content-Length or do not answer HEAD.
#pragma once

#include "http/client/upstream_driver.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror {

/// A GET whose head has the content's size even when the response is chunked or ends by closing.
/// The size is `expected_size`, or else that of the body if it ends within
/// limits::manifest_bytes_max, or else the answer to a HEAD. It stays unknown if all three fail.
/// start() fails with MirrorError::rejected for a registry's compressed body, whose bytes would not
/// be the content. The request must outlive its operations.
[[nodiscard]] std::unique_ptr<UpstreamRequest> get_sized(
    UpstreamDriver& upstream, UpstreamTarget target,
    std::optional<std::uint64_t> expected_size = std::nullopt);

/// Asks whether content exists, without fetching it: by HEAD, or by a GET of its first byte where
/// HEAD does not work, as on signed URLs. In a 2xx, `content_length` is the size of the whole.
[[nodiscard]] boost::asio::awaitable<Result<UpstreamHead>> probe(UpstreamDriver& upstream,
                                                                 const UpstreamTarget& target);

}  // namespace waggle::mirror
