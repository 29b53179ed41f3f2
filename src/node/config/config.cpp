// The table of keys, and the order of reading: file, environment, validation.
#include "node/config/config.hpp"

#include "node/config/config_reader.hpp"
#include "node/config/environment.hpp"
#include "node/config/key_spec.hpp"
#include "node/config/validation.hpp"
#include "node/config/yaml_document.hpp"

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
    add_objects(result.config.objects, table.bucket);
    add_operations(result.config);
  }

 private:
  void now(const char* key, KeySpec spec) { table_.keys[key] = std::move(spec); }
  /// Accepted with a warning: its feature is not in this build.
  void later(const char* key, KeySpec spec) {
    spec.in_this_build = false;
    table_.keys[key] = std::move(spec);
  }

  void add_node_and_cluster(Config::Node& node, Config::Cluster& cluster) {
    now("node.name", text(node.name));
    now("node.data_dir", path(node.data_dir, typed_));
    now("node.zone", text(node.zone));
    now("node.labels", text_map(node.labels));

    now("cluster.name", exact_text(cluster.name));
    now("cluster.key_files", paths(cluster.key_files, typed_));
    now("cluster.bind", words(cluster.bind));
    now("cluster.advertise", words(cluster.advertise));
    now("cluster.join", words(cluster.join));
    now("cluster.broadcast", choice(cluster.broadcast, {"auto", "relay", "unicast", "multicast"}));
    now("cluster.packet_bytes", size(cluster.packet_bytes));
    now("cluster.accept", words(cluster.accept));
    now("cluster.warm_directories", paths(cluster.warm_directories, typed_));
  }

  void add_transfer(Config::Transfer& transfer) {
    now("transfer.max_upload", rate(transfer.max_upload));
    now("transfer.max_download", rate(transfer.max_download));
    now("transfer.threads", count(transfer.threads));
    now("transfer.dscp", count(transfer.dscp));
    now("transfer.relay", flag(transfer.relay));
    now("transfer.mesh_members", count(transfer.mesh_members));
    now("transfer.multicast", text(transfer.multicast));
    later("transfer.early_bytes", choice(transfer.early_bytes, {"members", "own"}));
  }

  void add_upstream(Config::Upstream& upstream, RegistryConfig& registry) {
    now("upstream.allow", words(upstream.allow));
    now("upstream.allow_local", words(upstream.allow_local));
    now("upstream.in_flight_per_host", count(upstream.in_flight_per_host));
    now("upstream.connect_timeout", duration(upstream.connect_timeout));
    now("upstream.idle_timeout", duration(upstream.idle_timeout));
    now("upstream.docker_config", path(upstream.docker_config, typed_));
    now("upstream.certs_dirs", paths(upstream.certs_dirs, typed_));
    now("upstream.registries", {KeySpec::Shape::entries, {}});
    now("upstream.registries.NAME.endpoint", url(registry.endpoint));
    now("upstream.registries.NAME.username", text(registry.username));
    now("upstream.registries.NAME.password_file", path(registry.password_file, typed_));
    now("upstream.registries.NAME.ca_file", path(registry.ca_file, typed_));
    now("upstream.registries.NAME.insecure", flag(registry.insecure));
  }

  void add_mirror(Config::Mirror& mirror) {
    now("mirror.bind", words(mirror.bind));
    now("mirror.allow", words(mirror.allow));
    now("mirror.on_miss", choice(mirror.on_miss, {"fetch", "not_found"}));
    now("mirror.access", choice(mirror.access, {"open", "challenge"}));
    now("mirror.default_registry", text(mirror.default_registry));
    now("mirror.tags", choice(mirror.tags, {"upstream", "peers", "off"}));
    now("mirror.first_byte", duration(mirror.first_byte));
    now("mirror.prefetch.chunk", size(mirror.prefetch_chunk));
    now("mirror.prefetch.workers", count(mirror.prefetch_workers));
    now("mirror.lazy_reads", choice(mirror.lazy_reads, {"peers", "upstream"}));
    now("mirror.share_unproven", flag(mirror.share_unproven));
  }

  void add_huggingface(Config::HuggingFace& huggingface) {
    now("huggingface.bind", words(huggingface.bind));
    now("huggingface.allow", words(huggingface.allow));
    now("huggingface.access", choice(huggingface.access, {"open", "challenge"}));
    now("huggingface.endpoint", text(huggingface.endpoint));
    now("huggingface.token_file", path(huggingface.token_file, typed_));
    now("huggingface.revalidate", duration(huggingface.revalidate));
  }

  void add_objects(Config::Objects& objects, BucketConfig& bucket) {
    now("objects.bind", words(objects.bind));
    now("objects.access", choice(objects.access, {"open", "challenge"}));
    now("objects.access_keys_file", path(objects.access_keys_file, typed_));
    now("objects.tls_cert", path(objects.tls_cert, typed_));
    now("objects.tls_key", path(objects.tls_key, typed_));
    now("objects.replicas", count(objects.replicas));
    now("objects.repair_after", duration(objects.repair_after));
    now("objects.buckets", {KeySpec::Shape::entries, {}});
    now("objects.buckets.NAME.endpoint", url(bucket.endpoint));
    now("objects.buckets.NAME.bucket", text(bucket.bucket));
    now("objects.buckets.NAME.region", text(bucket.region));
    now("objects.buckets.NAME.credentials_file", path(bucket.credentials_file, typed_));
    now("objects.buckets.NAME.instance_role", flag(bucket.instance_role));
    now("objects.buckets.NAME.revalidate", duration_or_never(bucket.revalidate));
  }

  void add_operations(Config& config) {
    now("ops.bind", words(config.ops.bind));
    now("ops.expose", choice(config.ops.expose, {"health", "all"}));
    now("ops.socket", path(config.ops.socket, typed_));

    now("cache.max_bytes", size_or_percent(config.cache.max_bytes));
    now("cache.min_free", size_or_percent(config.cache.min_free));
    now("cache.containerd.content_store", path(config.cache.containerd_content_store, typed_));
    now("cache.containerd.images", path(config.cache.containerd_images, typed_));
    now("cache.containerd.namespace", text(config.cache.containerd_namespace));
    now("cache.containerd.own_copy", duration(config.cache.containerd_own_copy));
    now("cache.scrub", duration(config.cache.scrub));

    now("kubernetes.events", choice(config.kubernetes.events, {"auto", "on", "off"}));
    now("kubernetes.namespace", text(config.kubernetes.namespace_name));
    now("kubernetes.pod", text(config.kubernetes.pod));
    now("kubernetes.node", text(config.kubernetes.node));

    now("log.level",
        choice(config.log.level, {"trace", "debug", "info", "warn", "error", "critical", "off"}));
    later("log.modules", text_map(config.log.modules));
    now("log.format", choice(config.log.format, {"text", "json"}));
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
