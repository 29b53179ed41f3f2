// The API root has two parts: the path up to "v2", and a repository prefix behind it.
#include "http/auth/registry_endpoint.hpp"

#include "base/text.hpp"

namespace waggle::mirror {
namespace {

constexpr std::string_view spec_root = "/v2/";

/// The length of the API root up to and including "/v2".
std::size_t version_end(const std::string& api_root) {
  return (api_root + "/").find(spec_root) + spec_root.size() - 1;
}

}  // namespace

Result<RegistryEndpoint> RegistryEndpoint::parse(std::string_view text) {
  const bool has_scheme = text.find("://") != std::string_view::npos;
  const auto url = Url::parse(has_scheme ? std::string(text) : "https://" + std::string(text));
  if (!url) return url.error();
  std::string root = without_final_slashes(url->target.substr(0, url->target.find('?')));
  if (root == "/v1") root.clear();  // Docker's files still write "https://index.docker.io/v1/"
  if ((root + "/").find(spec_root) == std::string::npos) root += "/v2";
  return RegistryEndpoint{url->origin, std::move(root)};
}

std::string RegistryEndpoint::path_for(std::string_view spec_path) const {
  if (!spec_path.starts_with(spec_root)) return std::string(spec_path);
  if (spec_path == spec_root) return api_root.substr(0, version_end(api_root)) + "/";
  return api_root + "/" + std::string(spec_path.substr(spec_root.size()));
}

std::string RegistryEndpoint::repository_for(std::string_view repository) const {
  const std::size_t prefix = version_end(api_root) + 1;
  if (repository.empty() || prefix >= api_root.size()) return std::string(repository);
  return api_root.substr(prefix) + "/" + std::string(repository);
}

std::string RegistryEndpoint::spec_link(std::string link) const {
  const std::size_t at = link.find(api_root + "/");
  if (at != std::string::npos) link.replace(at, api_root.size() + 1, spec_root);
  return link;
}

}  // namespace waggle::mirror
