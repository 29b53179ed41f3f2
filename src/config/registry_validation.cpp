// The keys that name registries. A name that matches no request stays as it is, with a warning:
// its endpoint is still an allowed host, and a guess could send a pull to another registry.
#include "base/text.hpp"
#include "config/validation.hpp"
#include "http/auth/registry_name.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

constexpr const char* plain_http_advice =
    "http:// in a registry name has no effect; for plain HTTP give the registry an endpoint in "
    "upstream.registries";

bool names_plain_http(const std::string& typed) {
  return mirror::iequals(std::string_view(typed).substr(0, 7), "http://");
}

void rename_registry(ConfigResult& result, const std::string& typed, const std::string& name) {
  auto entry = result.config.upstream.registries.extract(typed);
  entry.key() = name;
  result.config.upstream.registries.insert(std::move(entry));
  for (const char* field : {"", "endpoint", "username", "password_file", "ca_file", "insecure"}) {
    const auto place = result.places.find(registry_key(typed, field));
    if (place != result.places.end()) result.places[registry_key(name, field)] = place->second;
  }
}

void normalize_registry_names(ConfigResult& result) {
  const auto& registries = result.config.upstream.registries;
  std::vector<std::string> names;
  for (const auto& [typed, registry] : registries) names.push_back(typed);
  // Of two spellings of one registry the plain one counts.
  std::ranges::stable_partition(names, [](const std::string& typed) {
    return mirror::normalize_registry_name(typed) == typed;
  });
  std::map<std::string, std::string> taken;
  for (const std::string& typed : names) {
    const std::string key = registry_key(typed);
    const auto name = mirror::normalize_registry_name(typed);
    if (!name) {
      result.warn(key, "matches no request: a registry name is host or host:port");
      continue;
    }
    const auto [first, is_new] = taken.emplace(mirror::canonical_registry(*name), typed);
    if (!is_new) {
      result.warn(key, "duplicate of " + in_quotes(first->second) + "; merge the two entries");
      continue;
    }
    if (names_plain_http(typed) && registries.at(typed).endpoint.empty())
      result.warn(key, plain_http_advice);
    if (*name != typed) rename_registry(result, typed, *name);
  }
}

void validate_registry(ConfigResult& result, const std::string& name,
                       const RegistryConfig& registry) {
  if (!registry.endpoint.empty()) {
    const std::string key = registry_key(name, "endpoint");
    const auto url = mirror::Url::parse(registry.endpoint);
    if (!url) {
      result.warn(key, "is not a valid URL and is ignored");
    } else if (!url->userinfo.empty()) {
      result.warn(key, "the user in the URL is ignored; set username and password_file");
    }
  }
  if (registry.username.empty() && !registry.password_file.empty())
    result.warn(registry_key(name, "password_file"), "has no effect without a username");
  if (!registry.username.empty() && registry.password_file.empty())
    result.warn(registry_key(name, "username"), "has no password_file; the password is empty");
}

void validate_default_registry(ConfigResult& result) {
  const char* const key = "mirror.default_registry";
  std::string& typed = result.config.mirror.default_registry;
  const auto name = mirror::normalize_registry_name(typed);
  if (!name) {
    return result.warn(
        key, in_quotes(typed) + " is not host or host:port; requests that name no registry fail");
  }
  const auto& registries = result.config.upstream.registries;
  const auto entry = registries.find(*name);
  if (names_plain_http(typed) && (entry == registries.end() || entry->second.endpoint.empty()))
    result.warn(key, plain_http_advice);
  typed = *name;
}

void validate_login_registry(ConfigResult& result) {
  std::string& typed = result.config.mirror.login_registry;
  if (typed.empty()) return;
  const auto name = mirror::normalize_registry_name(typed);
  if (!name)
    return result.fail("mirror.login_registry",
                       in_quotes(typed) + " is not one host or host:port, such as nvcr.io");
  // As in REGISTRY/USER, the port may follow an underscore.
  typed = mirror::registry_of_segment(*name);
  if (typed.empty()) typed = *name;
}

void validate_host_globs(ConfigResult& result, const char* key, std::vector<std::string>& globs) {
  for (std::string& glob : globs) {
    if (mirror::split_registry_scope(glob).path.empty()) {
      const std::string_view bare = mirror::bare_name(glob);
      glob = mirror::to_lower(bare.substr(0, bare.find('/')));
    } else {
      result.warn(key, in_quotes(glob) +
                           " matches no host: write a host name or a glob such as "
                           "*.example.com or 10.0.*, without a path or prefix length");
    }
  }
}

void validate_allowed_hosts(ConfigResult& result) {
  Config::Upstream& upstream = result.config.upstream;
  validate_host_globs(result, "upstream.allow", upstream.allow);
  validate_host_globs(result, "upstream.allow_local", upstream.allow_local);
  for (std::string& glob : upstream.allow) {
    const auto named = mirror::HostPort::parse(glob);
    if (named && named->port) {
      result.warn("upstream.allow",
                  in_quotes(glob) + " allows every port of that host: ports are not compared");
    } else if (!named && std::ranges::count(glob, ':') == 1) {
      result.warn("upstream.allow", in_quotes(glob) + " matches no host: remove the port");
    }
    if (named) glob = named->host;
  }
  const auto has_endpoint = [](const auto& entry) { return !entry.second.endpoint.empty(); };
  if (upstream.allow.empty() && std::ranges::none_of(upstream.registries, has_endpoint))
    result.warn("upstream.allow", "is empty, so every registry is refused; \"*\" allows all");
}

}  // namespace

void validate_registries(ConfigResult& result) {
  normalize_registry_names(result);
  for (const auto& [name, registry] : result.config.upstream.registries)
    validate_registry(result, name, registry);
  validate_default_registry(result);
  validate_login_registry(result);
  validate_allowed_hosts(result);
}

}  // namespace waggle::node
