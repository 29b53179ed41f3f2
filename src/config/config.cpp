// The table of keys, and the order of reading: file, environment, validation.
#include "config/config.hpp"

#include "config/config_reader.hpp"
#include "config/environment.hpp"
#include "config/key_spec.hpp"
#include "config/log_modules.hpp"
#include "config/validation.hpp"
#include "config/yaml_document.hpp"

#include <utility>

namespace waggle::node {
namespace key_kind {
namespace {

/// Binds every key to its field of one result.
class KeyBinder {
 public:
  KeyBinder(KeyTable& table, ConfigResult& result) : table_(table), typed_(result.typed_paths) {
    add_node_and_cluster(result.config.node, result.config.cluster);
    add_transfer(result.config.transfer);
    add_upstream(result.config.upstream, table.registry);
    add_mirror(result.config.mirror);
    add_huggingface(result.config.huggingface);
    add_objects(result.config.objects, table.bucket, table.grant);
    add_operations(result.config);
  }

 private:
  void add(const char* key, KeySpec spec) { table_.keys[key] = std::move(spec); }

  void add_node_and_cluster(Config::Node& node, Config::Cluster& cluster) {
    add("node.name", text(node.name));
    add("node.data_dir", path(node.data_dir, typed_));
    add("node.zone", text(node.zone));
    add("node.labels", text_map(node.labels));
    add("node.host_names", words(node.host_names));
    add("node.stop_timeout", duration(node.stop_timeout));
    add("node.load_balanced", flag(node.load_balanced));

    add("cluster.name", exact_text(cluster.name));
    add("cluster.key_files", paths(cluster.key_files, typed_));
    add("cluster.bind", words(cluster.bind));
    add("cluster.advertise", words(cluster.advertise));
    add("cluster.join", host_lists(cluster.join));
    add("cluster.broadcast", choice(cluster.broadcast, {"auto", "relay", "unicast", "multicast"}));
    add("cluster.packet_bytes", size(cluster.packet_bytes));
    add("cluster.accept", words(cluster.accept));
    add("cluster.warm_directories", paths(cluster.warm_directories, typed_));
  }

  void add_transfer(Config::Transfer& transfer) {
    add("transfer.max_upload", rate(transfer.max_upload));
    add("transfer.max_download", rate(transfer.max_download));
    add("transfer.link_rate", rate(transfer.link_rate));
    add("transfer.threads", count(transfer.threads));
    add("transfer.max_memory", size(transfer.max_memory));
    add("transfer.connections_per_peer", count(transfer.connections_per_peer));
    add("transfer.dscp", count(transfer.dscp));
    add("transfer.cross_zone", choice(transfer.cross_zone, {"once", "origin"}));
    add("transfer.relay", flag(transfer.relay));
    add("transfer.mesh_members", count(transfer.mesh_members));
    add("transfer.multicast", text(transfer.multicast));
    add("transfer.early_bytes", choice(transfer.early_bytes, {"members", "own"}));
  }

  void add_upstream(Config::Upstream& upstream, RegistryConfig& registry) {
    add("upstream.allow", words(upstream.allow));
    add("upstream.allow_local", words(upstream.allow_local));
    add("upstream.in_flight_per_host", count(upstream.in_flight_per_host));
    add("upstream.connect_timeout", duration(upstream.connect_timeout));
    add("upstream.idle_timeout", duration(upstream.idle_timeout));
    add("upstream.docker_config", path(upstream.docker_config, typed_));
    add("upstream.credential_provider_config", path(upstream.credential_provider_config, typed_));
    add("upstream.credential_provider_dir", path(upstream.credential_provider_dir, typed_));
    add("upstream.certs_dirs", paths(upstream.certs_dirs, typed_));
    add("upstream.registries", {KeySpec::Shape::entries, {}});
    add("upstream.registries.NAME.endpoint", url(registry.endpoint));
    add("upstream.registries.NAME.username", text(registry.username));
    add("upstream.registries.NAME.password_file", path(registry.password_file, typed_));
    add("upstream.registries.NAME.ca_file", path(registry.ca_file, typed_));
    add("upstream.registries.NAME.insecure", flag(registry.insecure));
  }

  void add_mirror(Config::Mirror& mirror) {
    add("mirror.bind", words(mirror.bind));
    add("mirror.allow", words(mirror.allow));
    add("mirror.allow_members", flag(mirror.allow_members));
    add("mirror.on_miss", choice(mirror.on_miss, {"fetch", "not_found"}));
    add("mirror.access", choice(mirror.access, {"open", "challenge"}));
    add("mirror.default_registry", text(mirror.default_registry));
    add("mirror.login_registry", text(mirror.login_registry));
    add("mirror.tags", choice(mirror.tags, {"upstream", "peers", "off"}));
    add("mirror.first_byte", duration(mirror.first_byte));
    add("mirror.prefetch.chunk", size(mirror.prefetch_chunk));
    add("mirror.prefetch.workers", count(mirror.prefetch_workers));
    add("mirror.lazy_reads", choice(mirror.lazy_reads, {"peers", "upstream"}));
    add("mirror.share_unproven", flag(mirror.share_unproven));
    add("mirror.signature_parameters", words(mirror.signature_parameters));
    add("mirror.tls_cert", path(mirror.tls_cert, typed_));
    add("mirror.tls_key", path(mirror.tls_key, typed_));
  }

  void add_huggingface(Config::HuggingFace& huggingface) {
    add("huggingface.bind", words(huggingface.bind));
    add("huggingface.allow", words(huggingface.allow));
    add("huggingface.allow_members", flag(huggingface.allow_members));
    add("huggingface.access", choice(huggingface.access, {"open", "challenge"}));
    add("huggingface.endpoint", text(huggingface.endpoint));
    add("huggingface.token_file", path(huggingface.token_file, typed_));
    add("huggingface.tls_cert", path(huggingface.tls_cert, typed_));
    add("huggingface.tls_key", path(huggingface.tls_key, typed_));
    add("huggingface.revalidate", duration(huggingface.revalidate));
    add("huggingface.xet", flag(huggingface.xet));
    add("huggingface.xet_hosts", words(huggingface.xet_hosts));
  }

  void add_objects(Config::Objects& objects, BucketConfig& bucket, GrantConfig& grant) {
    add("objects.bind", words(objects.bind));
    add("objects.access", choice(objects.access, {"open", "challenge"}));
    add("objects.access_keys_file", path(objects.access_keys_file, typed_));
    add("objects.domains", words(objects.domains));
    add("objects.tls_cert", path(objects.tls_cert, typed_));
    add("objects.tls_key", path(objects.tls_key, typed_));
    add("objects.replicas", count(objects.replicas));
    add("objects.repair_after", duration(objects.repair_after));
    add("objects.upload_expiry", duration(objects.upload_expiry));
    add("objects.buckets", {KeySpec::Shape::entries, {}});
    add("objects.buckets.NAME.provider", choice(bucket.provider, {"s3", "gcs", "azure"}));
    add("objects.buckets.NAME.endpoint", url(bucket.endpoint));
    add("objects.buckets.NAME.bucket", text(bucket.bucket));
    add("objects.buckets.NAME.region", text(bucket.region));
    add("objects.buckets.NAME.credentials_file", path(bucket.credentials_file, typed_));
    add("objects.buckets.NAME.instance_role", flag(bucket.instance_role));
    add("objects.buckets.NAME.anonymous", flag(bucket.anonymous));
    add("objects.buckets.NAME.revalidate", duration_or_never(bucket.revalidate));
    add("objects.buckets.NAME.read_only", flag(bucket.read_only));
    add("objects.buckets.NAME.addressing", choice(bucket.addressing, {"auto", "path", "virtual"}));
    add("objects.buckets.NAME.stale_if_error", duration(bucket.stale_if_error));
    add("objects.buckets.NAME.keep_uploads", flag(bucket.keep_uploads));
    add("objects.grants", {KeySpec::Shape::entries, {}});
    add("objects.grants.NAME.read", texts(grant.read));
    add("objects.grants.NAME.write", texts(grant.write));
  }

  void add_operations(Config& config) {
    add("ops.bind", words(config.ops.bind));
    add("ops.expose", choice(config.ops.expose, {"health", "all"}));
    add("ops.socket", path(config.ops.socket, typed_));
    add("ops.user_socket", path(config.ops.user_socket, typed_));

    add("cache.disks", paths(config.cache.disks, typed_));
    add("cache.max_bytes", size_or_percent(config.cache.max_bytes));
    add("cache.max_user_bytes", size_or_percent(config.cache.max_user_bytes));
    add("cache.min_free", size_or_percent(config.cache.min_free));
    add("cache.containerd.content_store", path(config.cache.containerd_content_store, typed_));
    add("cache.containerd.images", path(config.cache.containerd_images, typed_));
    add("cache.containerd.namespace", text(config.cache.containerd_namespace));
    add("cache.containerd.own_copy", duration(config.cache.containerd_own_copy));
    add("cache.scrub", duration(config.cache.scrub));

    add("kubernetes.events", choice(config.kubernetes.events, {"auto", "on", "off"}));
    add("kubernetes.namespace", text(config.kubernetes.namespace_name));
    add("kubernetes.pod", text(config.kubernetes.pod));
    add("kubernetes.node", text(config.kubernetes.node));
    add("kubernetes.zone_label", text(config.kubernetes.zone_label));
    add("kubernetes.startup_taint", text(config.kubernetes.startup_taint));
    add("kubernetes.bypass_file", path(config.kubernetes.bypass_file, typed_));
    add("kubernetes.pins", flag(config.kubernetes.pins));
    add("kubernetes.pin_quota", size_or_percent(config.kubernetes.pin_quota));
    add("kubernetes.preload", exact_text(config.kubernetes.preload));
    add("kubernetes.pins_wait", duration(config.kubernetes.pins_wait));

    add("log.level", choice(config.log.level, {log_level_names.begin(), log_level_names.end()}));
    add("log.modules", text_map(config.log.modules));
    add("log.format", choice(config.log.format, {"text", "json"}));
  }

  KeyTable& table_;
  TypedPaths& typed_;
};

}  // namespace
}  // namespace key_kind

namespace {

ConfigResult read_sources(const YamlDocument& document, const std::string& file_name,
                          const std::map<std::string, std::string>& environment) {
  ConfigResult result;
  KeyTable table;
  const key_kind::KeyBinder binder(table, result);
  const auto note = [&](const YamlProblem& problem) {
    return ConfigNote{file_name + ":" + std::to_string(problem.line), problem.key, problem.message};
  };
  if (document.error) result.errors.push_back(note(*document.error));
  ConfigReader(table, result, file_name, true).read("", document.root);
  if (document.ignored) result.warnings.push_back(note(*document.ignored));
  read_environment(environment, table, result);
  if (result.errors.empty()) validate_config(result);
  return result;
}

}  // namespace

std::map<std::string, std::string> config_values(const Config& config) {
  ConfigResult bound;
  bound.config = config;
  KeyTable table;
  const key_kind::KeyBinder binder(table, bound);
  std::map<std::string, std::string> values;
  for (const auto& [key, spec] : table.keys) {
    if (spec.get && !KeyTable::is_in_entry(key)) values[key] = spec.get();
  }
  const auto add_entry = [&](std::string_view fields, const std::string& entry) {
    for (const auto& [key, spec] : table.keys) {
      if (key.starts_with(fields)) values[entry + key.substr(fields.size())] = spec.get();
    }
  };
  for (const auto& [name, registry] : config.upstream.registries) {
    table.registry = registry;
    add_entry(KeyTable::registry_fields, registry_key(name));
  }
  for (const auto& [name, bucket] : config.objects.buckets) {
    table.bucket = bucket;
    add_entry(KeyTable::bucket_fields, bucket_key(name));
  }
  for (const auto& [name, grant] : config.objects.grants) {
    table.grant = grant;
    add_entry(KeyTable::grant_fields, grant_key(name));
  }
  return values;
}

ConfigResult parse_config(std::string_view yaml, const std::string& file_name,
                          const std::map<std::string, std::string>& environment) {
  const YamlDocument document = read_yaml(yaml);
  ConfigResult result = read_sources(document, file_name, environment);
  if (result.errors.empty() || !document.looks_empty) return result;
  // Release 0.1 reads such a file as empty and starts, so its errors must not stop the daemon.
  ConfigResult defaults = read_sources({}, file_name, environment);
  if (!defaults.errors.empty()) return result;
  for (ConfigNote& error : result.errors) {
    error.message += "; the whole file is ignored";
    defaults.warnings.push_back(std::move(error));
  }
  return defaults;
}

}  // namespace waggle::node
