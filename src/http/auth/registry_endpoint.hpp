// Where a registry's API lives: an origin and the path that stands in for "/v2".
#pragma once

#include "http/url.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror {

struct RegistryEndpoint {
  Origin origin;
  std::string api_root = "/v2";  ///< no trailing slash: "/v2", "/v2/hub-proxy", "/docker/hub/v2"

  /// Reads "https://host:5000/path", or host[:port] meaning https. A path with a "v2" segment is
  /// the API root as it stands; to any other path "/v2" is appended, as containerd does.
  [[nodiscard]] static Result<RegistryEndpoint> parse(std::string_view text);

  /// The endpoint's path for one of the distribution spec. Paths outside "/v2/" are unchanged.
  [[nodiscard]] std::string path_for(std::string_view spec_path) const;
  /// The endpoint's own name for a repository, as token scopes and credentials use it.
  [[nodiscard]] std::string repository_for(std::string_view repository) const;
  /// A Link header of the endpoint, with "/v2" in place of the API root.
  [[nodiscard]] std::string spec_link(std::string link) const;
};

}  // namespace waggle::mirror
