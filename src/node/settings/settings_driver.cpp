// Files are read anew at every reload.
#include "node/settings/settings_driver.hpp"

#include "base/user_text.hpp"
#include "http/field_names.hpp"
#include "http/server/http_server_driver.hpp"
#include "http/server/server_certificate_driver.hpp"
#include "http/url.hpp"
#include "node/settings/credential_providers_driver.hpp"
#include "node/system/address_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "node/system/user_file_driver.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <unistd.h>

#include <array>
#include <string_view>
#include <thread>
#include <utility>

namespace waggle::node {
namespace {

/// Allows the store's endpoint and its virtual host, which inherits the endpoint's trust.
void add_store(mirror::UpstreamConfig& upstream, const mirror::s3::StoreConfig& store) {
  upstream.other_endpoints.push_back(store.endpoint);
  const auto url = mirror::Url::parse(store.endpoint);
  if (!url || store.addressing == mirror::s3::Addressing::path) return;
  mirror::Origin hosted = url->origin;
  hosted.host.insert(0, store.bucket + ".");
  upstream.other_endpoints.push_back(hosted.to_string());
  const auto entry = upstream.registries.find(url->origin.host_header());
  if (entry == upstream.registries.end()) return;
  mirror::RegistryConfig trust;
  trust.ca_file = entry->second.ca_file;
  trust.insecure = entry->second.insecure;
  upstream.registries.emplace(hosted.host_header(), std::move(trust));
}

}  // namespace

void fail_key(const ConfigResult& config, const std::string& key, const std::string& message) {
  throw StartError(2, ConfigNote{config.place_of(key), key, message}.to_string());
}

std::vector<Endpoint> bind_endpoints(const ConfigResult& config, const char* key,
                                     const std::vector<std::string>& entries) {
  std::vector<Endpoint> endpoints;
  for (const auto& entry : entries) {
    const auto resolved = resolve_bind(entry);
    if (!resolved)
      fail_key(config, key, "'" + entry + "' is not address:port, if:NAME:port or CIDR:port");
    endpoints.insert(endpoints.end(), resolved->begin(), resolved->end());
  }
  return without_covered(endpoints);
}

std::vector<ConfigNote> awaited_binds(const ConfigResult& config) {
  const Config& keys = config.config;
  std::vector<ConfigNote> notes;
  for (const auto& [key, entries] :
       {std::pair("cluster.bind", &keys.cluster.bind), std::pair("mirror.bind", &keys.mirror.bind),
        std::pair("huggingface.bind", &keys.huggingface.bind),
        std::pair("objects.bind", &keys.objects.bind), std::pair("ops.bind", &keys.ops.bind)}) {
    for (const std::string& entry : *entries) {
      if (!bindable_endpoints({entry}).empty()) continue;
      notes.push_back({config.place_of(key), key,
                       "'" + entry +
                           "' matches no address of this machine; waggled waits for one and binds "
                           "it when it appears"});
    }
  }
  return notes;
}

std::string host_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "waggle";
  return std::string(name.data()).substr(0, limits::node_name_bytes_max);
}

std::vector<std::string> browser_host_names(const Config& config) {
  std::vector<std::string> names = config.node.host_names;
  for (const std::string& domain : config.objects.domains) {
    names.push_back(domain);
    names.push_back("*." + domain);
  }
  const std::string machine = host_name();
  for (const std::string& name :
       {config.node.name, config.kubernetes.node, machine, machine.substr(0, machine.find('.'))}) {
    if (!name.empty() && name.find_first_of("*?") == std::string::npos) names.push_back(name);
  }
  return names;
}

KeyRing cluster_keys(const ConfigResult& config) {
  if (!config.keys.empty()) return config.keys;
  return load_keys(config.config.cluster.key_files, config.place_of("cluster.key_files"));
}

Parsed<std::string> read_password(const std::string& file) {
  const auto bytes = read_user_file(file, mirror::password_file_bytes_max);
  if (!bytes) return refuse("cannot read " + file + ": " + bytes.error().reason);
  std::string password = decode_user_text(*bytes);
  while (password.ends_with('\n')) password.pop_back();
  return password;
}

void add_sendfile_workers(mirror::HttpServerConfig& server, std::size_t workers) {
  constexpr unsigned sendfile_workers_max = 8;  // twice what a link of 100 Gb/s needs
  server.file_lanes = std::clamp(std::thread::hardware_concurrency() / 2, 1U, sendfile_workers_max);
  // A running download is sent chunk by chunk.
  if (http_io_threads(workers) > 0) server.lane_bytes_min = limits::chunk_bytes_min;
}

bool add_certificate(mirror::HttpServerConfig& server, const TlsListener& listener, LogModule log) {
  if (!listener.uses_tls()) return true;
  const auto warn = [log, key = listener.key("tls_cert")](const std::string& message) {
    logger(log).warn("{}: {}", key, message);
  };
  auto loaded = mirror::ServerCertificate::load(listener.tls_cert, listener.tls_key);
  if (const auto* problem = std::get_if<std::string>(&loaded)) {
    warn(*problem + "; running without " + listener.title);
    return false;
  }
  server.certificate = std::get<0>(std::move(loaded));
  server.certificate->on_problem(warn);
  return true;
}

mirror::UpstreamConfig upstream_settings(const ConfigResult& result) {
  const Config& config = result.config;
  mirror::UpstreamConfig upstream;
  for (const auto& [name, registry] : config.upstream.registries) {
    std::string password;
    if (!registry.password_file.empty()) {
      const auto text = read_password(registry.password_file);
      if (!text) fail_key(result, registry_key(name, "password_file"), text.error().reason);
      password = *text;
    }
    upstream.registries[name] = {registry.endpoint, registry.username, password,
                                 registry.ca_file,  registry.insecure, registry.password_file};
  }
  upstream.other_endpoints = {config.huggingface.endpoint};
  for (const mirror::s3::StoreConfig& store : store_settings(config)) add_store(upstream, store);
  upstream.docker_config = config.upstream.docker_config;
  upstream.credential_providers = load_credential_providers(config.upstream).providers;
  upstream.certs_dirs = config.upstream.certs_dirs;
  upstream.connect_timeout = config.upstream.connect_timeout;
  upstream.idle_timeout = config.upstream.idle_timeout;
  upstream.allow = config.upstream.allow;
  upstream.allow_local = config.upstream.allow_local;
  mirror::read_proxy_environment(upstream);
  return upstream;
}

std::vector<mirror::s3::StoreConfig> store_settings(const Config& config) {
  std::vector<mirror::s3::StoreConfig> stores;
  for (const auto& [name, bucket] : config.objects.buckets) {
    auto addressing = mirror::s3::Addressing::detect;
    if (bucket.addressing == "path") addressing = mirror::s3::Addressing::path;
    if (bucket.addressing == "virtual") addressing = mirror::s3::Addressing::virtual_hosted;
    stores.push_back({name, bucket.endpoint, bucket.bucket.empty() ? name : bucket.bucket,
                      bucket.region, bucket.credentials_file, bucket.instance_role,
                      bucket.revalidate, bucket.read_only, addressing, bucket.stale_if_error,
                      bucket.keep_uploads, mirror::s3::provider_named(bucket.provider),
                      bucket.anonymous});
  }
  return stores;
}

std::map<std::string, std::string> cloud_environment() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const auto equals = text.find('=');
    if (mirror::matches_field(text, {"AWS_*", "AZURE_*", "GCE_*", "GOOGLE_*", "IDENTITY_*"}) &&
        equals != std::string_view::npos)
      variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

}  // namespace waggle::node
