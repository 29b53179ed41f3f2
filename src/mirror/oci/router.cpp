// The path is read from its end, since repository names have any number of segments.
#include "mirror/oci/router.hpp"

#include "base/limits.hpp"
#include "http/url.hpp"

#include <boost/url/parse.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace urls = boost::urls;

bool is_alnum(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

/// One path component of a repository name.
bool is_component(std::string_view text) {
  if (text.empty() || !is_alnum(text.front()) || !is_alnum(text.back())) return false;
  for (std::size_t i = 0; i < text.size();) {
    if (is_alnum(text[i])) {
      ++i;
      continue;
    }
    auto end = i;
    while (end < text.size() && text[end] == text[i]) ++end;
    const auto run = end - i;
    const bool allowed =
        (text[i] == '.' && run == 1) || (text[i] == '_' && run <= 2) || text[i] == '-';
    if (!allowed || !is_alnum(text[end]))
      return false;  // text.back() is alphanumeric, so end < size
    i = end;
  }
  return true;
}

/// Takes the last segment off `path`: "a/b/c" gives "c" and leaves "a/b".
std::string_view take_last(std::string_view& path) {
  const auto slash = path.rfind('/');
  if (slash == std::string_view::npos) return std::exchange(path, {});
  const auto last = path.substr(slash + 1);
  path = path.substr(0, slash);
  return last;
}

Result<Digest> digest_of(std::string_view text) {
  const auto digest = Digest::parse(text);
  if (!digest) return MirrorError::digest_invalid;
  return *digest;
}

/// The registry that the first segment of a name may stand for; empty when it cannot be one.
/// @source Docker's reference grammar: a host has a dot or a port, or is "localhost"
std::string registry_in(std::string_view name) {
  const auto slash = name.find('/');
  if (slash == std::string_view::npos || !is_repository_name(name.substr(slash + 1))) return {};
  std::string host(name.substr(0, slash));
  const auto port = host.find_last_not_of("0123456789");
  if (port != std::string::npos && port + 1 < host.size() && host[port] == '_') host[port] = ':';
  const bool is_host = host.find_first_of(".:") != std::string::npos || host == "localhost";
  return is_host && HostPort::parse(host) ? host : std::string();
}

Result<Route> route_path(std::string_view path) {
  Route route;
  if (path == "/v2" || path == "/v2/") return route;
  constexpr std::string_view prefix = "/v2/";
  if (!path.starts_with(prefix)) return MirrorError::route_unknown;
  path.remove_prefix(prefix.size());
  const auto reference = take_last(path);
  const auto kind = take_last(path);
  if (kind == "manifests") {
    route.kind = Route::Kind::manifest;
  } else if (kind == "blobs") {
    route.kind = Route::Kind::blob;
  } else if (kind == "referrers") {
    route.kind = Route::Kind::referrers;
  } else if (kind == "tags" && reference == "list") {
    route.kind = Route::Kind::tags;
  } else {
    return MirrorError::route_unknown;
  }
  route.path_registry = registry_in(path);
  const bool has_port = !route.path_registry.empty() && path.find(':') != std::string_view::npos;
  if (!is_repository_name(path) && !has_port) return MirrorError::name_invalid;
  route.repository = path;
  if (route.kind == Route::Kind::tags) return route;
  if (route.kind == Route::Kind::manifest && reference.find(':') == std::string_view::npos) {
    if (!is_tag(reference)) return MirrorError::tag_invalid;
    route.tag = reference;
    return route;
  }
  const auto digest = digest_of(reference);
  if (!digest) return digest.error();
  route.digest = *digest;
  return route;
}

/// "/v2/name/tags/list" and "n=5&ns=x" give "/v2/name/tags/list?n=5".
std::string forward_target(std::string_view path, urls::params_encoded_view params) {
  std::string target(path);
  char separator = '?';
  for (const auto& param : params) {
    if (param.key == "ns") continue;
    target += separator;
    target.append(param.key.data(), param.key.size());
    if (param.has_value) target.append("=").append(param.value.data(), param.value.size());
    separator = '&';
  }
  return target;
}

}  // namespace

bool is_repository_name(std::string_view name) {
  if (name.empty() || name.size() > limits::repository_bytes_max) return false;
  while (true) {
    const auto slash = name.find('/');
    if (!is_component(name.substr(0, slash))) return false;
    if (slash == std::string_view::npos) return true;
    name.remove_prefix(slash + 1);
  }
}

bool is_tag(std::string_view tag) {
  if (tag.empty() || tag.size() > limits::tag_bytes_max || tag.front() == '.' ||
      tag.front() == '-') {
    return false;
  }
  return std::all_of(tag.begin(), tag.end(), [](char c) {
    return is_alnum(c) || (c >= 'A' && c <= 'Z') || c == '_' || c == '.' || c == '-';
  });
}

Result<Route> route_oci(std::string_view method, std::string_view target) {
  if (method != "GET" && method != "HEAD") return MirrorError::method_unsupported;
  // A proxy client may send the absolute form (RFC 9112 section 3.2.2).
  const boost::core::string_view text(target.data(), target.size());
  auto parsed = target.starts_with('/') ? urls::parse_origin_form(text) : urls::parse_uri(text);
  if (!parsed) return MirrorError::route_unknown;
  const std::string path = parsed->path();
  auto route = route_path(path);
  if (!route) return route;
  const auto params = parsed->encoded_params();
  if (const auto ns = params.find("ns"); ns != params.end()) {
    const std::string registry = (*ns).value.decode();
    if (!registry.empty() && !HostPort::parse(registry)) return MirrorError::name_invalid;
    route->registry = registry;
  }
  if (route->kind == Route::Kind::tags || route->kind == Route::Kind::referrers) {
    route->forward_target = forward_target(path, params);
  }
  const bool is_name = route->kind == Route::Kind::ping || is_repository_name(route->repository);
  if (route->registry.empty()) return is_name ? *route : at_path_registry(*route);
  if (!is_name) return MirrorError::name_invalid;
  route->path_registry.clear();
  return route;
}

Route at_path_registry(Route route) {
  const std::size_t segment = route.repository.find('/') + 1;
  route.repository.erase(0, segment);
  if (!route.forward_target.empty())
    route.forward_target.erase(std::string_view("/v2/").size(), segment);
  route.registry = std::exchange(route.path_registry, {});
  return route;
}

}  // namespace waggle::mirror
