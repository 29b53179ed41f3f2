// A port is kept even if it is 443: to container clients "host:443" and "host" are two registries.
#include "http/auth/registry_name.hpp"

#include "base/text.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

std::string canonical_registry(std::string_view registry) {
  std::string lower = to_lower(registry);
  if (lower == "index.docker.io" || lower == "registry-1.docker.io") return "docker.io";
  return lower;
}

std::string_view bare_name(std::string_view typed) {
  typed = trim_pasted(typed);
  for (const std::string_view scheme :
       {"https://", "http://", "docker://", "docker-pullable://", "oci://"}) {
    if (iequals(typed.substr(0, scheme.size()), scheme)) return typed.substr(scheme.size());
  }
  return typed;
}

RegistryScope split_registry_scope(std::string_view typed) {
  std::string_view name = bare_name(typed);
  while (name.ends_with('/')) name.remove_suffix(1);
  const auto slash = std::min(name.find('/'), name.size());
  std::string registry = to_lower(name.substr(0, slash));
  if (registry == "index.docker.io") registry = "docker.io";
  std::string_view path = name.substr(std::min(slash + 1, name.size()));
  const auto first_segment = path.substr(0, path.find('/'));
  if (iequals(first_segment, "v1") || iequals(first_segment, "v2"))
    path.remove_prefix(std::min(first_segment.size() + 1, path.size()));
  return {std::move(registry), std::string(path)};
}

std::optional<std::string> normalize_registry_name(std::string_view typed) {
  auto scope = split_registry_scope(typed);
  // An escape would pass as the character that it stands for.
  const bool is_plain = scope.registry.find('%') == std::string::npos &&
                        !scope.registry.starts_with('.') && !scope.registry.starts_with('-');
  if (!scope.path.empty() || !is_plain || !HostPort::parse(scope.registry)) return std::nullopt;
  return std::move(scope.registry);
}

std::string registry_of_segment(std::string_view segment) {
  std::string host(segment);
  const auto port = host.find_last_not_of("0123456789");
  if (port != std::string::npos && port + 1 < host.size() && host[port] == '_') host[port] = ':';
  const bool is_host = host.find_first_of(".:") != std::string::npos || host == "localhost";
  return is_host && HostPort::parse(host) ? host : std::string();
}

}  // namespace waggle::mirror
