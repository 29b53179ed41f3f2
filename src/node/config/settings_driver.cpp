// Files are read anew at every reload.
#include "node/config/settings_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "node/error.hpp"
#include "node/join/address_driver.hpp"

namespace waggle::node {

void fail_key(const ConfigResult& config, const char* key, const std::string& message) {
  throw StartError(2, config.place_of(key) + ": " + key + ": " + message);
}

std::vector<Endpoint> bind_endpoints(const ConfigResult& config, const char* key,
                                     const std::vector<std::string>& entries) {
  std::vector<Endpoint> endpoints;
  for (const auto& entry : entries) {
    const auto resolved = resolve_bind(entry);
    if (!resolved)
      fail_key(config, key, "'" + entry + "' is not address:port, if:NAME:port or CIDR:port");
    if (resolved->empty())
      fail_key(config, key, "'" + entry + "' matches no address of this machine");
    endpoints.insert(endpoints.end(), resolved->begin(), resolved->end());
  }
  return endpoints;
}

mirror::UpstreamConfig upstream_settings(const ConfigResult& result) {
  const Config& config = result.config;
  mirror::UpstreamConfig upstream;
  for (const auto& [name, registry] : config.upstream.registries) {
    std::string password;
    if (!registry.password_file.empty()) {
      const auto text = read_file(registry.password_file, mirror::password_file_bytes_max);
      if (!text) {
        fail_key(result, "upstream.registries",
                 "'" + name + "': cannot read " + registry.password_file + ": " +
                     text.error().message());
      }
      password = *text;
      while (!password.empty() && (password.back() == '\n' || password.back() == '\r'))
        password.pop_back();
    }
    upstream.registries[name] = {registry.endpoint, registry.username, password,
                                 registry.ca_file,  registry.insecure, registry.password_file};
  }
  upstream.docker_config = config.upstream.docker_config;
  upstream.certs_dirs = config.upstream.certs_dirs;
  upstream.connect_timeout = config.upstream.connect_timeout;
  upstream.idle_timeout = config.upstream.idle_timeout;
  upstream.allow = config.upstream.allow;
  upstream.allow_local = config.upstream.allow_local;
  mirror::read_proxy_environment(upstream);
  return upstream;
}

}  // namespace waggle::node
