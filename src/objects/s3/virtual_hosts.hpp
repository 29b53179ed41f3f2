// Virtual-hosted requests, which name their bucket in the Host header.
#pragma once

#include "objects/s3/s3_request.hpp"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

/// What a Host header says. At most one field is set.
struct HostMeaning {
  std::string bucket;        ///< of BUCKET.<domain> or BUCKET.localhost
  std::string unknown_name;  ///< a name that may begin with a bucket, but is below no domain
};

/// Ignores the port, the letter case and a final dot. The longest domain counts.
/// @param domains  objects.domains
[[nodiscard]] HostMeaning read_host(std::string_view header, std::span<const std::string> domains);

/// The refusal of a request to HostMeaning::unknown_name that shows signs of virtual-hosted style.
/// Reading such a request in path style would take its key for a bucket.
/// @param request  `target` as it was parsed in path style
[[nodiscard]] std::optional<Error> refuse_unlisted_domain(
    const std::string& host, std::string_view target, const Fields& headers, const Request& request,
    const std::function<bool(const std::string&)>& is_bucket);

}  // namespace waggle::mirror::s3
