// One upstream configuration in force, and the route of a request under it.
#pragma once

#include "http/auth/credential_store_driver.hpp"
#include "http/auth/registry_endpoint.hpp"
#include "http/auth/trust_store_driver.hpp"
#include "http/client/host_policy.hpp"
#include "http/client/proxy.hpp"
#include "http/client/upstream_driver.hpp"

#include <map>
#include <memory>

namespace waggle::mirror {

/// Running requests keep their rules when the configuration is replaced.
struct UpstreamRules {
  UpstreamConfig config;
  std::map<std::string, RegistryEndpoint> endpoints;  ///< by canonical registry name
  HostPolicy policy;
  ProxySettings proxies;
  CredentialStore credentials;
  TrustStore trust;
  std::uint64_t generation;  ///< connections made under other rules are not reused

  UpstreamRules(UpstreamConfig config, std::uint64_t generation);
  /// The registry's section of the configuration; null when it has none.
  [[nodiscard]] const RegistryConfig* find(std::string_view registry) const;
  /// Fails with malformed or refused_host.
  [[nodiscard]] Result<RegistryEndpoint> endpoint_of(std::string_view registry) const;
  /// `url` moved to the endpoint of the registry that its host names, if there is one.
  [[nodiscard]] Result<Url> mapped(Url url) const;
};

/// Where one request goes and how its connections are trusted, redirects included.
struct UpstreamRoute {
  std::shared_ptr<UpstreamRules> rules;
  std::string registry;    ///< canonical; for a URL its host[:port]
  std::string repository;  ///< as the caller named it
  std::string host;        ///< as the caller named it, without the port
  RegistryEndpoint endpoint;
  TlsTrust trust;
  bool insecure = false;
  bool can_fall_back = false;  ///< see UpstreamTarget
  /// Not zero: the request is its client's last resort. DNS may take this long, and an earlier
  /// timeout does not shorten the wait for a connection.
  Duration last_resort_wait{};
  Duration token_wait{};  ///< for a token server's answer, if longer than the idle timeout

  /// @param as_node  the node's client certificate may be presented
  [[nodiscard]] static Result<UpstreamRoute> to_registry(
      const std::shared_ptr<UpstreamRules>& rules, std::string_view registry,
      std::string repository, bool as_node);
  /// @param named  the origin in the caller's URL  @param mapped  where UpstreamRules::mapped sends
  /// it
  [[nodiscard]] static UpstreamRoute to_url(const std::shared_ptr<UpstreamRules>& rules,
                                            const Origin& named, const Origin& mapped);
  /// Whether a redirect or a token realm may lead to `next`.
  [[nodiscard]] bool may_continue_at(const Origin& next) const {
    return rules->policy.next_allowed(host, endpoint.origin, next);
  }
};

}  // namespace waggle::mirror
