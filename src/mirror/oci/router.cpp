// The path is read from its end, since repository names have any number of segments.
#include "mirror/oci/router.hpp"

#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/auth/registry_name.hpp"
#include "http/url.hpp"

#include <boost/url/parse.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace urls = boost::urls;

constexpr const char* ticket_parameter = "waggle_ticket";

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

/// @source Ollama's types/model/name.go
bool is_ollama_component(std::string_view text) { return is_tag(text); }

bool is_name_for(const RouteOptions& options, std::string_view name) {
  return is_repository_name(name) ||
         (options.allows_ollama_names && !name.empty() &&
          name.size() <= limits::repository_bytes_max &&
          std::ranges::all_of(split_at(name, '/'), is_ollama_component));
}

std::string registry_in(std::string_view name, const RouteOptions& options) {
  const auto slash = name.find('/');
  if (slash == std::string_view::npos || !is_name_for(options, name.substr(slash + 1))) return {};
  return registry_of_segment(name.substr(0, slash));
}

Result<Route> route_path(std::string_view path, const RouteOptions& options) {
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
  route.path_registry = registry_in(path, options);
  const bool has_port = !route.path_registry.empty() && path.find(':') != std::string_view::npos;
  if (!is_name_for(options, path) && !has_port) return MirrorError::name_invalid;
  route.name = route.repository = path;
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

/// A scope is "repository:NAME:ACTIONS". One parameter may hold several, with blanks between them.
Route token_route(urls::params_encoded_view params) {
  constexpr std::string_view type = "repository:";
  Route route;
  route.kind = Route::Kind::token;
  for (const auto& param : params) {
    if (param.key != "scope") continue;
    std::string scopes = param.value.decode();
    std::ranges::replace_if(scopes, [](char c) { return c == '+' || c == '\n'; }, ' ');
    for (std::string_view scope : split_at(scopes, ' ')) {
      if (!scope.starts_with(type)) continue;
      scope.remove_prefix(type.size());
      route.scopes.emplace_back(scope.substr(0, scope.rfind(':')));
    }
  }
  return route;
}

bool is_listener(const Origin& named, std::span<const Endpoint> listeners) {
  const auto address = Endpoint::parse_address(named.host, named.port);
  return std::ranges::any_of(listeners, [&](const Endpoint& own) {
    if (own.port != named.port) return false;
    if (!address) return named.host == "localhost";
    return *address == own || (own.is_unspecified() && address->is_loopback());
  });
}

/// The registry of a request in absolute form (RFC 9112 section 3.2.2); empty if the request is
/// for the mirror itself.
Result<std::string> proxied_registry(std::string_view target, const RouteOptions& options) {
  if (target.starts_with('/')) return std::string();
  const auto url = Url::parse(target);
  if (!url) return MirrorError::proxy_failed;
  if (is_listener(url->origin, options.listeners)) return std::string();
  std::string registry = canonical_registry(url->origin.host_header());
  if (!HostPort::parse(registry)) return MirrorError::proxy_failed;
  return registry;
}

/// Sets `registry` and `naming`.
Result<Route> with_registry(Route route, const std::string& ns, const std::string& proxied,
                            const RouteOptions& options) {
  if (!ns.empty() && !HostPort::parse(ns)) return MirrorError::name_invalid;
  // The URL's host would be another mirror, whose answer depends on `ns`.
  if (!proxied.empty() && !ns.empty() && canonical_registry(ns) != proxied)
    return MirrorError::proxy_failed;
  route.registry = proxied.empty() ? ns : proxied;
  const bool is_name = route.kind == Route::Kind::ping || is_name_for(options, route.repository);
  if (route.registry.empty()) {
    if (!route.path_registry.empty()) route.naming = Route::Naming::prefix;
    return is_name ? route : at_path_registry(route);
  }
  if (!is_name) return MirrorError::name_invalid;
  route.naming = proxied.empty() ? Route::Naming::ns : Route::Naming::proxy;
  route.path_registry.clear();
  return route;
}

}  // namespace

std::string with_ticket(std::string_view target, std::string_view token) {
  if (has_ticket(target)) return std::string(target);
  const char separator = target.find('?') == std::string_view::npos ? '?' : '&';
  return std::string(target) + separator + ticket_parameter + "=" + std::string(token);
}

bool has_ticket(std::string_view target) {
  return target.find(ticket_parameter, target.find('?')) != std::string_view::npos;
}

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

Result<Route> route_oci(std::string_view method, std::string_view target,
                        const RouteOptions& options) {
  if (method != "GET" && method != "HEAD") return MirrorError::method_unsupported;
  const boost::core::string_view text(target.data(), target.size());
  auto parsed = target.starts_with('/') ? urls::parse_origin_form(text) : urls::parse_uri(text);
  if (!parsed) return MirrorError::route_unknown;
  const auto proxied = proxied_registry(target, options);
  if (!proxied) return proxied.error();
  const std::string path = parsed->path();
  const auto params = parsed->encoded_params();
  if (path == token_path && proxied->empty()) return token_route(params);
  auto route = route_path(path, options);
  if (route.error() == MirrorError::route_unknown && !proxied->empty())
    return MirrorError::proxy_failed;
  if (!route) return route;
  const auto parameter = [&](const char* name) {
    const auto found = params.find(name);
    return found == params.end() ? std::string() : (*found).value.decode();
  };
  if (route->kind == Route::Kind::blob) route->ticket = parameter(ticket_parameter);
  if (route->kind == Route::Kind::tags || route->kind == Route::Kind::referrers)
    route->forward_target = forward_target(path, params);
  return with_registry(*std::move(route), parameter("ns"), *proxied, options);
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
