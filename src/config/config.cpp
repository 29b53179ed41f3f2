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

/// Binds every key to its field of one result. The comment above a key is its description in
/// docs/reference/configuration.md, which `./dev docs` generates.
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
    // The node's name in lists of members and holders, at most 64 bytes. Empty: the host name.
    add("node.name", text(node.name));
    // Holds the node's identity, pins and journals. Without `cache.disks`, it also holds the
    // content. The daemon locks it. The parent directory must exist.
    add("node.data_dir", path(node.data_dir, typed_));
    // The node's rack or zone, at most 32 bytes. Replicas are spread over zones, and [downloads
    // stay inside one](docs/guide/zones.md) where they can.
    add("node.zone", text(node.zone));
    // Names and values by which `--nodes label=K=V` selects this node.
    add("node.labels", text_map(node.labels));
    // Further names under which a [browser](docs/guide/monitoring.md#browsers) may reach this
    // node's ports, such as `waggle.example` or `*.nodes.example`.
    add("node.host_names", words(node.host_names));
    // The time between SIGTERM and SIGKILL, at least `10s`. Running downloads [may use
    // it](docs/guide/restarts.md#restarts). `0` means unknown.
    add("node.stop_timeout", duration(node.stop_timeout));
    // Set it on all nodes if a TCP load balancer [may lead a client to any of
    // them](docs/internals/restarts.md#behind-a-load-balancer).
    add("node.load_balanced", flag(node.load_balanced));

    // The cluster's name: 1 to 64 bytes, taken exactly. Nodes with different names form different
    // clusters, even with the same key.
    add("cluster.name", exact_text(cluster.name));
    // One or two files, each with 32 bytes in base64. The first key encrypts; both are accepted.
    add("cluster.key_files", paths(cluster.key_files, typed_));
    // UDP and TCP listeners: `address:port`, `if:NAME:port` or `CIDR:port`. An entry without an
    // address on this machine is bound when one appears.
    add("cluster.bind", words(cluster.bind));
    // Up to four `address:port` for other nodes to use, the preferred one first. Empty: the bound
    // addresses, those on the [seeds' network](docs/internals/networks.md#choosing-the-network)
    // first. For a wildcard: per IP family, the address on the seeds' network, then the default
    // route's.
    add("cluster.advertise", words(cluster.advertise));
    // Seed addresses, by default with port 7947: `host:port`, `dns:name:port`,
    // `multicast:group:port` (one per IP family) or `k8s:namespace/service`. A host may be a Slurm
    // host list, as in `"gpu[01-04]"`.
    add("cluster.join", host_lists(cluster.join));
    // How announcements spread: `unicast`, `relay` (two hops) or `multicast`. `auto` uses unicast
    // below 24 members and relay above 40, never multicast.
    add("cluster.broadcast", choice(cluster.broadcast, {"auto", "relay", "unicast", "multicast"}));
    // Largest gossip packet, with IP and UDP headers: 576 to 1400. Values below 1280 act as 1280.
    add("cluster.packet_bytes", size(cluster.packet_bytes));
    // The commands from other nodes that this node obeys. `rm` includes `unpin` and `umount`,
    // `pause` includes `resume`, and `warm` includes `bench net`.
    add("cluster.accept", words(cluster.accept));
    // Directories below which `waggle warm --to` may write and `warm --mount` may mount on this
    // node.
    add("cluster.warm_directories", paths(cluster.warm_directories, typed_));
  }

  void add_transfer(Config::Transfer& transfer) {
    // Limits the content that this node sends to peers, to at least `64KiB` per second; 0 is
    // unlimited. See [bandwidth](docs/guide/network.md#bandwidth).
    add("transfer.max_upload", rate(transfer.max_upload));
    // Limits what this node receives from peers and origins together, to at least `64KiB` per
    // second; 0 is unlimited.
    add("transfer.max_download", rate(transfer.max_download));
    // Bytes per second of this node's link, at least `64KiB`; 0 [measures
    // it](docs/guide/network.md#slow-nodes). It limits nothing.
    add("transfer.link_rate", rate(transfer.link_rate));
    // Workers that hash and write, up to 256; 0 is one per CPU that affinity and cgroup quota
    // allow, from 2 to 32. With more than two, sessions get threads too.
    add("transfer.threads", count(transfer.threads));
    // The most memory for transfer buffers, `384MiB` to `64GiB`; they are allocated only as the
    // rate needs them. 0 is 96 MiB per worker, within a quarter of the machine's or the cgroup's
    // memory, and at least `384MiB`. It does not cover [the node's other
    // memory](docs/guide/sizing.md#memory).
    add("transfer.max_memory", size(transfer.max_memory));
    // The most TCP connections to one node, 1 to 32; the lower of the two nodes' values applies.
    // They are added only while they raise the rate.
    add("transfer.connections_per_peer", count(transfer.connections_per_peer));
    // DSCP code point of the TCP sessions between nodes, 0 to 63; 8 (CS1) means lower effort.
    add("transfer.dscp", count(transfer.dscp));
    // `once`: content enters each [zone](docs/guide/zones.md) one time. `origin`: each
    // zone takes its own copy from the origin, and asks other zones only for what no origin
    // delivers.
    add("transfer.cross_zone", choice(transfer.cross_zone, {"once", "origin"}));
    // Pass bytes on while their chunk is still arriving. With `false` the node exchanges only
    // whole, verified chunks, and sends no multicast.
    add("transfer.relay", flag(transfer.relay));
    // Up to this cluster size (at most 128), every pair of nodes keeps a session open, so pulls
    // start without handshakes. In larger clusters, or with 0, sessions open on demand and close
    // after 30 idle seconds.
    add("transfer.mesh_members", count(transfer.mesh_members));
    // `group:port` on which a node sends new chunks once for all, such as `239.255.79.48:7948`. Use
    // the same on all nodes, and not gossip's. It needs one switch that carries multicast and IP
    // fragments, similar links, and one waggled per machine. Nodes that miss packets use sessions.
    // It is not used while a member runs 0.5.0 or earlier. `max_download` and `dscp` do not apply.
    add("transfer.multicast", text(transfer.multicast));
    // What clients get before a blob's digest is verified. `members`: also bytes that other members
    // signed. `own`: only bytes that this node fetched from upstream; the rest waits for
    // verification.
    add("transfer.early_bytes", choice(transfer.early_bytes, {"members", "own"}));
  }

  void add_upstream(Config::Upstream& upstream, RegistryConfig& registry) {
    // Host globs that clients may name. Hosts of redirects and token servers must match too.
    add("upstream.allow", words(upstream.allow));
    // `host[:port]` globs that may resolve to loopback, link-local, multicast or metadata
    // addresses.
    add("upstream.allow_local", words(upstream.allow_local));
    // Most requests that the whole cluster has open at one host, 1 to 4096. A node starts with one
    // per blob and adds more while that is faster. Use the same on all nodes.
    add("upstream.in_flight_per_host", count(upstream.in_flight_per_host));
    // For each of TCP, proxy and TLS; DNS gets twice as long, or two thirds if the client can fall
    // back.
    add("upstream.connect_timeout", duration(upstream.connect_timeout));
    // For the response headers, for the body's first byte, and for a pause in a body that cannot be
    // resumed. Other bodies are resumed after 2.5 s. Clients without a fallback [wait for a
    // multiple of it](docs/internals/reads.md#patience).
    add("upstream.idle_timeout", duration(upstream.idle_timeout));
    // A Docker `config.json` with credentials or credential helpers.
    add("upstream.docker_config", path(upstream.docker_config, typed_));
    // The file or directory that configures kubelet's [credential
    // providers](docs/guide/clouds.md#registry-logins).
    add("upstream.credential_provider_config", path(upstream.credential_provider_config, typed_));
    // The directory of their programs.
    add("upstream.credential_provider_dir", path(upstream.credential_provider_dir, typed_));
    // Directories with registries' CAs and client certificates.
    add("upstream.certs_dirs", paths(upstream.certs_dirs, typed_));
    // A map from registry name to its settings. A configured endpoint is always allowed.
    add("upstream.registries", {KeySpec::Shape::entries, {}});
    // The URL that receives the registry's requests. Empty: the registry itself, by HTTPS.
    add("upstream.registries.NAME.endpoint", url(registry.endpoint));
    // The user name of the node's credential for this registry.
    add("upstream.registries.NAME.username", text(registry.username));
    // The [file](docs/reference/credentials.md#secret-files) with that user's password.
    add("upstream.registries.NAME.password_file", path(registry.password_file, typed_));
    // Additional CAs for this registry, in PEM.
    add("upstream.registries.NAME.ca_file", path(registry.ca_file, typed_));
    // Skip certificate verification.
    add("upstream.registries.NAME.insecure", flag(registry.insecure));
  }

  void add_mirror(Config::Mirror& mirror) {
    // The mirror's listeners, in the forms of `cluster.bind`.
    add("mirror.bind", words(mirror.bind));
    // Client CIDRs, in addition to loopback and the node's own addresses.
    add("mirror.allow", words(mirror.allow));
    // Also admit the cluster addresses of members, and for 10 minutes those of members that are
    // gone.
    add("mirror.allow_members", flag(mirror.allow_members));
    // When no node has the content: `fetch` it, or answer 404 (`not_found`).
    add("mirror.on_miss", choice(mirror.on_miss, {"fetch", "not_found"}));
    // `open`: every admitted caller may read every cached image. `challenge`: the registry must
    // authorize each caller.
    add("mirror.access", choice(mirror.access, {"open", "challenge"}));
    // The registry for requests that name none.
    add("mirror.default_registry", text(mirror.default_registry));
    // The only registry that gets a new [login with a plain user
    // name](docs/guide/logins.md).
    add("mirror.login_registry", text(mirror.login_registry));
    // `upstream` asks the registry every time; `peers` prefers the cluster's last answer, which may
    // be old; `off` answers 404.
    add("mirror.tags", choice(mirror.tags, {"upstream", "peers", "off"}));
    // Longest wait of a client for the first byte, or any later one; above 0. On `/blobs`, it is 30
    // times as long unless the origin has failed. Registry clients without a fallback [wait
    // longer](docs/reference/upstream.md#when-waggled-cannot-get-through), as do all clients [at
    // the download limit](docs/guide/network.md#bandwidth).
    add("mirror.first_byte", duration(mirror.first_byte));
    // Multiplied by `mirror.prefetch.workers`, the read-ahead for an overlaybd layer. It is rounded
    // down to 1 to 16 extents of 16 MiB, which gives 3 by default.
    add("mirror.prefetch.chunk", size(mirror.prefetch_chunk));
    // See `mirror.prefetch.chunk`.
    add("mirror.prefetch.workers", count(mirror.prefetch_workers));
    // Source of `/blobs` ranges, and of short ranges of Hub files, before the blob's digest is
    // verified: `peers`, or only `upstream`.
    add("mirror.lazy_reads", choice(mirror.lazy_reads, {"peers", "upstream"}));
    // `false`: this node does not trust other members for the Hub's metadata, or for the bytes of
    // backed buckets and plain URLs; it asks upstream itself.
    add("mirror.share_unproven", flag(mirror.share_unproven));
    // Further query parameters of `/blobs` URLs that only authorize, each `NAME` or
    // `HOST_GLOB:NAME`, such as `"*.cdn.example:token"`. URLs that differ only in them share one
    // copy, so never list one that selects content.
    add("mirror.signature_parameters", words(mirror.signature_parameters));
    // A certificate in PEM. Callers off loopback must then use https. Changed files count within a
    // second. An unusable pair is an error at the start and in a reload; a running daemon keeps its
    // last pair.
    add("mirror.tls_cert", path(mirror.tls_cert, typed_));
    // The private key of `mirror.tls_cert`, in PEM.
    add("mirror.tls_key", path(mirror.tls_key, typed_));
  }

  void add_huggingface(Config::HuggingFace& huggingface) {
    // Listeners of the [Hugging Face mirror](docs/guide/huggingface.md); `[]` turns it off. If an
    // address is taken, waggled warns and runs without it.
    add("huggingface.bind", words(huggingface.bind));
    // Client CIDRs, in addition to loopback and the node's own addresses.
    add("huggingface.allow", words(huggingface.allow));
    // Also admit the cluster addresses of members, and for 10 minutes those of members that are
    // gone.
    add("huggingface.allow_members", flag(huggingface.allow_members));
    // `open`: loopback callers without a token read with the node's. `challenge`: every caller
    // needs its own.
    add("huggingface.access", choice(huggingface.access, {"open", "challenge"}));
    // The Hub, or another mirror of it; use the same on all nodes. It is always allowed; the hosts
    // that it redirects to follow `upstream.allow` and `upstream.allow_local`.
    add("huggingface.endpoint", text(huggingface.endpoint));
    // The node's [token](docs/reference/credentials.md#secret-files), which is sent with reads
    // only. A changed file counts within a second.
    add("huggingface.token_file", path(huggingface.token_file, typed_));
    // A certificate in PEM. Callers off loopback must then use https. Changed files count within a
    // second. A pair that is unusable at the start turns the mirror off, with a warning.
    add("huggingface.tls_cert", path(huggingface.tls_cert, typed_));
    // The private key of `huggingface.tls_cert`, in PEM.
    add("huggingface.tls_key", path(huggingface.tls_key, typed_));
    // How long the cluster trusts what a branch or tag names, and a refusal; at most `1h`.
    add("huggingface.revalidate", duration(huggingface.revalidate));
    // Serve the [xet protocol](docs/guide/huggingface.md#xet) to clients that gain by it.
    add("huggingface.xet", flag(huggingface.xet));
    // Further [addresses](docs/guide/hub-clients.md#encrypt-the-tokens) at which xet is offered, as
    // `HOST` or `HOST:PORT` with `*`.
    add("huggingface.xet_hosts", words(huggingface.xet_hosts));
  }

  void add_objects(Config::Objects& objects, BucketConfig& bucket, GrantConfig& grant) {
    // Listeners of the [S3 API](docs/guide/objects.md); `[]` turns it off. If an address is wrong
    // or taken, waggled warns and runs without it.
    add("objects.bind", words(objects.bind));
    // `open`: loopback callers need no key, all others sign. `challenge`: every caller signs.
    add("objects.access", choice(objects.access, {"open", "challenge"}));
    // The [keys](docs/reference/credentials.md#secret-files) that callers sign with,
    // `ACCESS:SECRET` on each line. A changed file counts within a second.
    add("objects.access_keys_file", path(objects.access_keys_file, typed_));
    // Host names of the S3 API, such as `s3.example`. A request to `BUCKET.<domain>` is
    // [virtual-hosted](docs/guide/s3-access.md#addressing), as one to `BUCKET.localhost` always is.
    // Browsers may use these names too.
    add("objects.domains", words(objects.domains));
    // A certificate in PEM. Callers off loopback must then use https. Changed files count within a
    // second. A pair that is unusable at the start turns the S3 API off, with a warning.
    add("objects.tls_cert", path(objects.tls_cert, typed_));
    // The private key of `objects.tls_cert`, in PEM.
    add("objects.tls_key", path(objects.tls_key, typed_));
    // Copies of each object of a local bucket, 1 to 64.
    add("objects.replicas", count(objects.replicas));
    // How long a holder may be away before its copies are replaced, at least `100ms`.
    add("objects.repair_after", duration(objects.repair_after));
    // A multipart upload to a local bucket is aborted after this long without a new part; at least
    // `1s`.
    add("objects.upload_expiry", duration(objects.upload_expiry));
    // Backed buckets: a map from the name that clients use to its settings.
    add("objects.buckets", {KeySpec::Shape::entries, {}});
    // The store's API. See [buckets at GCS and
    // Azure](docs/guide/cloud-buckets.md).
    add("objects.buckets.NAME.provider", choice(bucket.provider, {"s3", "gcs", "azure"}));
    // The store's URL without the bucket; it may have a path. It is required, except for `gcs`, and
    // always allowed. For a private CA, set `ca_file` in the `upstream.registries` entry of its
    // `host[:port]`; that also covers `BUCKET.host`.
    add("objects.buckets.NAME.endpoint", url(bucket.endpoint));
    // The bucket's name at the store, also as `s3://NAME` or `arn:aws:s3:::NAME`. Empty: NAME.
    add("objects.buckets.NAME.bucket", text(bucket.bucket));
    // The region for signatures. If the store names another, the node warns and uses that.
    add("objects.buckets.NAME.region", text(bucket.region));
    // A file with the [store's credentials](docs/reference/credentials.md#store-credentials). It
    // must be usable at the start.
    add("objects.buckets.NAME.credentials_file", path(bucket.credentials_file, typed_));
    // Whether the container's or the instance's role may be used.
    add("objects.buckets.NAME.instance_role", flag(bucket.instance_role));
    // Send no credentials, whatever the environment offers: for a public bucket at any provider. It
    // excludes `credentials_file` and `instance_role`.
    add("objects.buckets.NAME.anonymous", flag(bucket.anonymous));
    // How late a write that goes past waggle may be seen: a duration, `0` (each read asks the
    // store) or `never`.
    add("objects.buckets.NAME.revalidate", duration_or_never(bucket.revalidate));
    // Refuse every write to this NAME with 403.
    add("objects.buckets.NAME.read_only", flag(bucket.read_only));
    // `path` sends requests to `HOST/BUCKET/KEY`, and `virtual` to `BUCKET.HOST/KEY`. `auto` starts
    // with `path`, and changes if the store refuses that but accepts `virtual`.
    add("objects.buckets.NAME.addressing", choice(bucket.addressing, {"auto", "path", "virtual"}));
    // In an [outage of the store](docs/reference/s3.md#outages-of-the-store), cached objects and
    // listings are served for this long after their `revalidate` time has passed.
    add("objects.buckets.NAME.stale_if_error", duration(bucket.stale_if_error));
    // Cache what clients upload through this node. Set it to `false` for data that is seldom read
    // back, such as logs.
    add("objects.buckets.NAME.keep_uploads", flag(bucket.keep_uploads));
    // A map from an access key to its [rights](docs/reference/grants.md). A key that is not listed
    // opens everything.
    add("objects.grants", {KeySpec::Shape::entries, {}});
    // What this access key may read, each item `BUCKET` or `BUCKET/PREFIX`.
    add("objects.grants.NAME.read", texts(grant.read));
    // What it may write and read, in the same forms.
    add("objects.grants.NAME.write", texts(grant.write));
  }

  // NOLINTNEXTLINE(readability-function-size): a table, and most of it comments
  void add_operations(Config& config) {
    // Listeners for health, metrics and the API, in the forms of `cluster.bind`.
    add("ops.bind", words(config.ops.bind));
    // `health` limits the read-only API to loopback, and hides the content of protocols that are
    // set to `challenge`; `all` shows members, digests and swarms to everyone who reaches the port.
    add("ops.expose", choice(config.ops.expose, {"health", "all"}));
    // Unix socket for the full API, mode 0660; `""` disables it.
    add("ops.socket", path(config.ops.socket, typed_));
    // Unix socket for [every local user](docs/guide/users.md), mode 0666; `""`
    // disables it.
    add("ops.user_socket", path(config.ops.user_socket, typed_));

    // Up to 64 [directories for content](docs/guide/disks.md), each on a disk of its own; without
    // any, `node.data_dir`. The parent directories must exist.
    add("cache.disks", paths(config.cache.disks, typed_));
    // Quota for the cache and the replicas of local buckets: a size, or a share of the file systems
    // of all disks.
    add("cache.max_bytes", size_or_percent(config.cache.max_bytes));
    // What the mounts and pinned publications of one user of `ops.user_socket` may hold: a size, or
    // a share of the quota.
    add("cache.max_user_bytes", size_or_percent(config.cache.max_user_bytes));
    // The space to leave free on each disk: a size, or a share of its file system.
    add("cache.min_free", size_or_percent(config.cache.min_free));
    // containerd's store, whose blobs are served to the cluster; `""` disables this. If file modes
    // keep waggled out, it needs root or `CAP_DAC_READ_SEARCH`.
    add("cache.containerd.content_store", path(config.cache.containerd_content_store, typed_));
    // Accepted and ignored, so that the files of earlier releases stay valid.
    add("cache.containerd.images", path(config.cache.containerd_images, typed_));
    // Accepted and ignored, for the same reason.
    add("cache.containerd.namespace", text(config.cache.containerd_namespace));
    // waggle drops its copy of a blob that containerd has held this long. Unless this is raised, a
    // layer that [many nodes hold](docs/internals/cache.md#layers-that-are-not-stored) is not
    // written at all.
    add("cache.containerd.own_copy", duration(config.cache.containerd_own_copy));
    // Period in which every complete blob is reread and verified; `0` is never.
    add("cache.scrub", duration(config.cache.scrub));

    // Report events on waggled's pod. `auto` does so inside a pod.
    add("kubernetes.events", choice(config.kubernetes.events, {"auto", "on", "off"}));
    // The namespace of waggled's pod. Empty: taken from the service account's token.
    add("kubernetes.namespace", text(config.kubernetes.namespace_name));
    // The name of that pod. Empty: taken from the same token.
    add("kubernetes.pod", text(config.kubernetes.pod));
    // The name of its Node. Empty: taken from the same token.
    add("kubernetes.node", text(config.kubernetes.node));
    // The [Node's label](docs/guide/kubernetes-nodes.md#zones) that fills an empty `node.zone`;
    // empty: the Node is not read.
    add("kubernetes.zone_label", text(config.kubernetes.zone_label));
    // The key of a [taint](docs/guide/kubernetes-nodes.md#new-nodes) that is removed from the Node
    // once waggled is ready.
    add("kubernetes.startup_taint", text(config.kubernetes.startup_taint));
    // The file of `waggle containerd apply --bypass-file`, from which a
    // [bypass](docs/guide/bypass.md#on-kubernetes) is reported.
    add("kubernetes.bypass_file", path(config.kubernetes.bypass_file, typed_));
    // Follow the resource [`Pin`](docs/guide/pins.md).
    add("kubernetes.pins", flag(config.kubernetes.pins));
    // What the Pins of one namespace may hold: a size, or a share of the cache's quota.
    add("kubernetes.pin_quota", size_or_percent(config.kubernetes.pin_quota));
    // A JSON list of names, or of objects with `name`, `include` and `exclude`. Each is fetched at
    // the start, and pinned while it is listed.
    add("kubernetes.preload", exact_text(config.kubernetes.preload));
    // How long after the start `kubernetes.startup_taint` waits for the node's Pins and preload
    // entries.
    add("kubernetes.pins_wait", duration(config.kubernetes.pins_wait));

    // The lowest level that is [logged](docs/reference/log.md).
    add("log.level", choice(config.log.level, {log_level_names.begin(), log_level_names.end()}));
    // Level by [module](docs/reference/log.md), such as `{gossip: debug, cache: warn}`; it
    // overrides `log.level`. An unknown module or level is a warning.
    add("log.modules", text_map(config.log.modules));
    // The format of the lines on standard error.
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
