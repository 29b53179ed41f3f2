// The daemon's configuration: every key of the contract, its default, and where it was set. YAML
// text in, values out; reading files and the environment is the caller's.
#pragma once

#include "base/crypto/keys.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "config/config_value.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

struct RegistryConfig {
  std::string endpoint;
  std::string username;
  std::string password_file;
  std::string ca_file;
  bool insecure = false;
};

/// A backed bucket.
struct BucketConfig {
  std::string endpoint;
  std::string bucket;  ///< at the store; empty: the name that clients use
  std::string region = "us-east-1";
  std::string credentials_file;
  bool instance_role = false;
  std::optional<Duration> revalidate = std::chrono::seconds(1);  ///< nullopt: never
  bool read_only = false;
  std::string addressing = "auto";
  Duration stale_if_error{};
  bool keep_uploads = true;
  std::string provider = "s3";
  bool anonymous = false;
  bool operator==(const BucketConfig&) const = default;
};

/// The rights of one access key. Each item is "BUCKET" or "BUCKET/PREFIX".
struct GrantConfig {
  std::vector<std::string> read;
  std::vector<std::string> write;
};

/// The keys that the sections `mirror`, `huggingface` and `objects` share.
struct TlsListener {
  const char* section = "";
  const char* title = "";  ///< for messages
  std::vector<std::string> bind;
  std::string tls_cert{};
  std::string tls_key{};

  [[nodiscard]] std::string key(const char* name) const {
    return std::string(section) + "." + name;
  }
  [[nodiscard]] bool uses_tls() const { return !bind.empty() && !tls_cert.empty(); }
};

/// Defaults are the member initialisers. Each key is described in config.cpp, from which
/// docs/reference/configuration.md is generated.
struct Config {
  struct Node {
    std::string name;
    std::string data_dir = "/var/lib/waggle";
    std::string zone;
    std::map<std::string, std::string> labels;
    std::vector<std::string> host_names;
    Duration stop_timeout{};  ///< 0: unknown
    bool load_balanced = false;
  } node;
  struct Cluster {
    std::string name = "waggle";
    std::vector<std::string> key_files = {"/etc/waggle/cluster.key"};
    std::vector<std::string> bind = {"[::]:7947"};
    std::vector<std::string> advertise;
    std::vector<std::string> join;
    std::string broadcast = "auto";
    std::uint64_t packet_bytes = limits::datagram_bytes_max;
    std::vector<std::string> accept = {"warm", "rm", "pause"};
    std::vector<std::string> warm_directories;
  } cluster;
  struct Transfer {
    std::uint64_t max_upload = 0;
    std::uint64_t max_download = 0;
    std::uint64_t link_rate = 0;
    std::uint64_t threads = 0;
    std::uint64_t max_memory = 0;
    std::uint64_t connections_per_peer = 8;
    std::uint64_t dscp = 0;
    std::string early_bytes = "members";
    std::string cross_zone = "once";
    bool relay = true;
    std::uint64_t mesh_members = 64;
    std::string multicast;  ///< group:port; empty: not used
  } transfer;
  struct Upstream {
    std::vector<std::string> allow = {"*"};
    std::vector<std::string> allow_local;
    std::uint64_t in_flight_per_host = 64;
    Duration connect_timeout = std::chrono::seconds(3);
    Duration idle_timeout = std::chrono::seconds(10);
    std::string docker_config;
    std::string credential_provider_config;
    std::string credential_provider_dir;
    std::vector<std::string> certs_dirs{"/etc/containerd/certs.d", "/etc/docker/certs.d",
                                        "/etc/containers/certs.d"};
    std::map<std::string, RegistryConfig> registries;
  } upstream;
  struct Mirror : TlsListener {
    Mirror() : TlsListener{"mirror", "the registry mirror", {"127.0.0.1:30000"}} {}
    std::vector<std::string> allow;
    bool allow_members = false;
    std::string on_miss = "fetch";
    std::string access = "open";
    std::string default_registry = "docker.io";
    /// The only registry that gets logins with a plain user name; empty: each node finds out.
    std::string login_registry;
    std::string tags = "upstream";
    Duration first_byte = std::chrono::seconds(8);
    std::uint64_t prefetch_chunk = limits::MiB;
    std::uint64_t prefetch_workers = 50;
    std::string lazy_reads = "peers";
    bool share_unproven = true;
    /// Each "NAME" or "HOST_GLOB:NAME". NAME has no colon; the glob is in lower case.
    std::vector<std::string> signature_parameters;
  } mirror;
  struct HuggingFace : TlsListener {
    HuggingFace() : TlsListener{"huggingface", "the Hugging Face mirror", {"127.0.0.1:30002"}} {}
    std::string access = "open";
    std::string endpoint = "https://huggingface.co";
    std::string token_file;
    std::vector<std::string> allow;
    bool allow_members = false;
    Duration revalidate = std::chrono::seconds(5);
    bool xet = true;
    std::vector<std::string> xet_hosts;
  } huggingface;
  struct Objects : TlsListener {
    Objects() : TlsListener{"objects", "the S3 API", {"127.0.0.1:30006"}} {}
    std::string access = "open";
    std::string access_keys_file;
    std::vector<std::string> domains;
    std::uint64_t replicas = 2;
    Duration repair_after = std::chrono::seconds(10);
    Duration upload_expiry = std::chrono::days(7);
    std::map<std::string, BucketConfig> buckets;
    std::map<std::string, GrantConfig> grants;  ///< by access key
  } objects;
  struct Ops {
    std::vector<std::string> bind = {"0.0.0.0:30004"};
    std::string expose = "health";
    std::string socket = "/run/waggle/waggle.sock";
    std::string user_socket;
  } ops;
  struct Cache {
    std::vector<std::string> disks;  ///< empty: node.data_dir
    SizeOrPercent max_bytes{.bytes = 0, .percent = 20, .is_percent = true};
    SizeOrPercent max_user_bytes{.bytes = 0, .percent = 25, .is_percent = true};  ///< of the quota
    SizeOrPercent min_free{.bytes = 0, .percent = 20, .is_percent = true};
    std::string containerd_content_store = "/var/lib/containerd/io.containerd.content.v1.content";
    std::string containerd_images;  ///< ignored, like the next; releases up to 0.2 had them
    std::string containerd_namespace = "k8s.io";
    Duration containerd_own_copy = std::chrono::minutes(10);
    Duration scrub = std::chrono::hours(24 * 7);
  } cache;
  struct Kubernetes {
    std::string events = "auto";
    std::string namespace_name;
    std::string pod;
    std::string node;
    std::string zone_label;  ///< empty: the Node is not read
    std::string startup_taint;
    std::string bypass_file;
    bool pins = false;  ///< follow the resource Pin
    /// What the Pins of one namespace may hold, of the cache's quota.
    SizeOrPercent pin_quota{.bytes = 0, .percent = 50, .is_percent = true};
    std::string preload;   ///< a JSON list
    Duration pins_wait{};  ///< of the startup taint
  } kubernetes;
  struct Log {
    std::string level = "info";
    std::map<std::string, std::string> modules;
    std::string format = "text";
  } log;

  [[nodiscard]] std::array<TlsListener*, 3> tls_listeners() {
    return {&mirror, &huggingface, &objects};
  }
  [[nodiscard]] std::array<const TlsListener*, 3> tls_listeners() const {
    return {&mirror, &huggingface, &objects};
  }
};

/// One thing wrong (or worth a warning) with where and what to do.
struct ConfigNote {
  std::string place;  ///< "file:line" or "env WAGGLE_..."; empty if the message has it
  std::string key;    ///< dotted path; may be empty
  std::string message;
  /// One line of UTF-8: control characters are escaped, and the user and password of a URL are left
  /// out.
  [[nodiscard]] std::string to_string() const;
};

struct ConfigResult {
  Config config;
  std::vector<ConfigNote> errors;
  std::vector<ConfigNote> warnings;
  std::map<std::string, std::string> places;  ///< dotted path -> where it was set
  /// For paths that lost blanks or quotes: the text as it was typed, which may name a file too.
  std::map<std::string, std::string> typed_paths;
  // Set by load_configuration(), which looks at the machine.
  std::string file;                       ///< the path of the configuration
  std::vector<ConfigNote> file_warnings;  ///< the doctor looks for these anew
  KeyRing keys;                           ///< of cluster.key_files, which may be pipes

  /// Where `key` was set, or "default".
  [[nodiscard]] std::string place_of(const std::string& key) const;
  [[nodiscard]] std::vector<ConfigNote> all_warnings() const;
  /// Adds an error at the place of `key`.
  void fail(const std::string& key, std::string message);
  /// Adds a warning at the place of `key`.
  void warn(const std::string& key, std::string message);
};

/// The dotted path of a registry's entry, or of one of its fields.
[[nodiscard]] std::string registry_key(const std::string& name, const std::string& field = {});
/// The same for a backed bucket.
[[nodiscard]] std::string bucket_key(const std::string& name, const std::string& field = {});
/// The same for the grant of an access key.
[[nodiscard]] std::string grant_key(const std::string& name, const std::string& field = {});

/// Every key's value as text, by dotted path. Equal values have equal texts, however they were
/// typed.
[[nodiscard]] std::map<std::string, std::string> config_values(const Config& config);

/// Reads the file's bytes and the environment, brings the values into their plain form and checks
/// all that does not depend on the machine. Never throws.
/// @param file_name    for messages
/// @param environment  names and values; see read_environment()
[[nodiscard]] ConfigResult parse_config(std::string_view yaml, const std::string& file_name,
                                        const std::map<std::string, std::string>& environment);

}  // namespace waggle::node
