// Endpoint mapping and the trust of a route.
#include "http/client/upstream_rules_driver.hpp"

namespace waggle::mirror {
namespace {

/// @param settings  the registry's section of the configuration, or null
void set_trust(UpstreamRoute& route, const RegistryConfig* settings, bool as_node) {
  route.insecure = settings != nullptr && settings->insecure;
  route.trust = route.rules->trust.find(route.registry, route.endpoint.origin,
                                        settings != nullptr ? settings->ca_file : "", as_node);
}

}  // namespace

UpstreamRules::UpstreamRules(UpstreamConfig config_in, std::uint64_t generation_in)
    : config(std::move(config_in)),
      proxies(config.https_proxy, config.http_proxy, config.no_proxy),
      credentials(config),
      trust(config.certs_dirs),
      generation(generation_in) {
  std::vector<Origin> configured;
  for (const auto& [registry, settings] : config.registries) {
    if (settings.endpoint.empty()) continue;
    if (const auto endpoint = RegistryEndpoint::parse(settings.endpoint)) {
      endpoints[canonical_registry(registry)] = *endpoint;
      configured.push_back(endpoint->origin);
    }
  }
  for (const std::string& text : config.other_endpoints) {
    if (const auto url = Url::parse(text)) configured.push_back(url->origin);
  }
  policy = HostPolicy(config.allow, config.allow_local, std::move(configured));
}

const RegistryConfig* UpstreamRules::find(std::string_view registry) const {
  const auto wanted = canonical_registry(registry);
  for (const auto& [name, settings] : config.registries) {
    if (canonical_registry(name) == wanted) return &settings;
  }
  return nullptr;
}

Result<RegistryEndpoint> UpstreamRules::endpoint_of(std::string_view registry) const {
  const auto name = HostPort::parse(registry);
  if (!name) return name.error();
  const auto canonical = canonical_registry(registry);
  RegistryEndpoint endpoint{{true, name->host, name->port.value_or(443)}};
  if (const auto found = endpoints.find(canonical); found != endpoints.end()) {
    endpoint = found->second;
  } else if (canonical == "docker.io") {
    endpoint.origin.host = "registry-1.docker.io";
  }
  if (!policy.host_allowed(name->host, endpoint.origin)) return MirrorError::refused_host;
  return endpoint;
}

Result<Url> UpstreamRules::mapped(Url url) const {
  if (!url.userinfo.empty()) return MirrorError::malformed;
  const std::string host = url.origin.host;
  const auto found = endpoints.find(canonical_registry(url.origin.host_header()));
  if (found != endpoints.end()) {
    const RegistryEndpoint& endpoint = found->second;
    url.origin = endpoint.origin;
    if (!url.target.starts_with(endpoint.api_root + "/"))
      url.target = endpoint.path_for(url.target);
  }
  if (!policy.host_allowed(host, url.origin)) return MirrorError::refused_host;
  return url;
}

Result<UpstreamRoute> UpstreamRoute::to_registry(const std::shared_ptr<UpstreamRules>& rules,
                                                 std::string_view registry, std::string repository,
                                                 bool as_node) {
  auto endpoint = rules->endpoint_of(registry);
  if (!endpoint) return endpoint.error();
  UpstreamRoute route{rules, canonical_registry(registry), std::move(repository),
                      HostPort::parse(registry)->host, *std::move(endpoint)};
  set_trust(route, rules->find(registry), as_node);
  return route;
}

UpstreamRoute UpstreamRoute::to_url(const std::shared_ptr<UpstreamRules>& rules,
                                    const Origin& named, const Origin& mapped) {
  UpstreamRoute route{rules, named.host_header(), {}, named.host, {mapped}};
  const RegistryConfig* settings = rules->find(route.registry);
  for (const auto& [name, endpoint] : rules->endpoints) {
    if (settings == nullptr && endpoint.origin == mapped) settings = rules->find(name);
  }
  set_trust(route, settings, false);
  return route;
}

}  // namespace waggle::mirror
