// Decides how much of the operator's API a caller may use.
#pragma once

#include "base/endpoint.hpp"
#include "ops/http_api.hpp"

#include <optional>
#include <string_view>

namespace waggle::node {

/// Only the unix socket, which file permissions protect, may change anything.
/// @param client  the caller's address; nullopt on the unix socket
/// @param expose  the value of ops.expose
[[nodiscard]] inline ops::ApiRequest::Access api_access(const std::optional<Endpoint>& client,
                                                        std::string_view expose) {
  using Access = ops::ApiRequest::Access;
  if (!client) return Access::admin;
  return client->is_loopback() || expose == "all" ? Access::read : Access::health;
}

}  // namespace waggle::node
