// What every verb of `waggle` gets and gives: options in, exit code out (0 ok, 1 failed, 2 bad
// usage).
#pragma once

#include "cli/http_client_driver.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cli {

inline constexpr int exit_ok = 0;
inline constexpr int exit_failed = 1;
inline constexpr int exit_usage = 2;

struct Options {
  std::string api = "/run/waggle/waggle.sock";
  bool json = false;
};

/// Where `waggle doctor` looks beside the daemon.
struct DoctorOptions {
  std::string config = "/etc/waggle/waggle.yaml";  ///< read when the daemon does not answer
  std::string user;  ///< waggled's; empty: `waggle` for the default `config`
  std::string containerd_config = "/etc/containerd/config.toml";
  std::string containerd_root;     ///< empty: what containerd's configuration says
  std::string containerd_release;  ///< empty: detected
  std::string registries_config = "/etc/containers/registries.conf";
  std::string docker_config = "/etc/docker/daemon.json";
  std::string overlaybd_config = "/etc/overlaybd/overlaybd.json";
};

/// Where `waggle containerd` or `waggle docker` works, and what it writes.
struct ContainerdOptions {
  std::string config = "/etc/containerd/config.toml";
  std::string hosts_dir;  ///< empty: what config.toml says, else /etc/containerd/certs.d
  std::string mirror = "http://127.0.0.1:30000";
  bool pull_only = false;     ///< tags are resolved by the next host
  bool resolve_tags = false;  ///< by waggle, also in front of another mirror
  bool refresh = false;       ///< do nothing unless an earlier apply is out of date
  bool in_container = false;  ///< a missing directory of config_path may exist on the node
  std::string release;        ///< of containerd; empty: detected
  std::vector<std::string> registries;  ///< empty: `_default` and every directory there is
  std::string mirror_ca;                ///< a PEM file, for an https mirror
  std::string bypass_file{};            ///< for kubernetes.bypass_file
  bool is_docker = false;               ///< `config` is a daemon.json
};

/// Where `waggle registries` works, and what it writes.
struct RegistriesOptions {
  std::string config = "/etc/containers/registries.conf";
  std::vector<std::string> drop_in_dirs;  ///< the last is written to; empty: `config` + ".d"
  std::string mirror = "http://127.0.0.1:30000";
  bool resolve_tags = false;            ///< by waggle, also in front of another mirror
  std::string apptainer{};              ///< "auto", "mirror" or "direct"; empty: as recorded
  std::vector<std::string> registries;  ///< empty: docker.io and all that the files name
};

struct OverlaybdOptions {
  std::string file = "/etc/overlaybd/overlaybd.json";
  std::string address = "http://localhost:30000/blobs";
};

/// What `waggle bench` reads, and how upstream is reached for comparison.
struct BenchOptions {
  std::string target;  ///< an image, or (not for pull) a URL
  std::string mirror = "http://127.0.0.1:30000";
  std::string only;  ///< "upstream" or "p2p"; empty: both
  std::size_t reads = 5;
  std::uint64_t read_bytes = std::uint64_t{1} << 20U;
  std::string endpoint;  ///< of the image's registry; empty: https://<registry>
  std::string username;
  std::string password_file;
  std::string ca_file;
  std::string docker_config;
  bool insecure = false;
};

/// GET `path`; the parsed reply, or nullopt after telling the user on stderr what failed and what
/// to do. Without --json, control characters in its strings are escaped.
[[nodiscard]] std::optional<nlohmann::ordered_json> fetch(const Options& options,
                                                          const std::string& path);
/// POST `path`; the parsed reply, or nullopt after the user was told.
/// @param authorization  the header's value, if not empty
[[nodiscard]] std::optional<nlohmann::ordered_json> post(const Options& options,
                                                         const std::string& path,
                                                         const std::string& authorization = {});

/// DELETE `path`; as post.
[[nodiscard]] std::optional<nlohmann::ordered_json> remove(const Options& options,
                                                           const std::string& path);

/// Prints the reply as JSON if that is asked for, else with `print_text`.
/// @return exit_failed if there is no reply
[[nodiscard]] int show_reply(const Options& options,
                             const std::optional<nlohmann::ordered_json>& reply,
                             const std::function<void(const nlohmann::ordered_json&)>& print_text);

/// The body of a reply with the status 200, if it is a JSON object.
[[nodiscard]] std::optional<nlohmann::ordered_json> api_object(const Result<ApiReply>& reply);
/// Tells the user why api_object() gave nothing, and what to do.
void print_api_failure(const Options& options, const Result<ApiReply>& reply);

/// The digest that an argument names, or nullopt after the user was told that it names none.
[[nodiscard]] std::optional<std::string> resolve_digest(const Options& options,
                                                        const std::string& typed);
/// The same for the full name of an image.
[[nodiscard]] std::optional<std::string> resolve_image(const Options& options,
                                                       const std::string& typed);
/// Says on stderr what an argument means, unless it is written that way or JSON is asked for.
void note_resolved(const Options& options, const std::string& typed, const std::string& resolved);

[[nodiscard]] int run_status(const Options& options);
/// The name of the user whose id is in that field; "-" without the field.
[[nodiscard]] std::string user_in(const nlohmann::ordered_json& object, const char* field);
struct MembersWait {
  unsigned count = 0;
  double seconds = -1;  ///< negative: no limit
};
[[nodiscard]] int run_members(const Options& options, const MembersWait& wait);
[[nodiscard]] int run_ls(const Options& options);
[[nodiscard]] int run_who_has(const Options& options, const std::string& digest);
[[nodiscard]] int run_reload(const Options& options, bool force);
/// Deletes this node's copies of a blob.
[[nodiscard]] int run_rm(const Options& options, const std::string& digest);
/// Deletes what nobody needs: unfinished downloads without readers, copies of what containerd has.
[[nodiscard]] int run_gc(const Options& options);
/// Reads the complete blobs again, or one, and waits for the end; exit_failed when one had rotted.
[[nodiscard]] int run_verify(const Options& options, const std::string& digest);
/// Brings an image here and waits for it.
[[nodiscard]] int run_warm(const Options& options, const std::string& image, bool pin);
[[nodiscard]] int run_unpin(const Options& options, const std::string& image_or_digest);
/// Prints a finding per check; exit_failed when one of them failed.
[[nodiscard]] int run_doctor(const Options& options, const DoctorOptions& doctor);
/// Each prints a line per registry and what containerd's own configuration lacks. exit_failed when
/// a file could not be read as TOML or not be written; the others are done nevertheless.
[[nodiscard]] int run_containerd_apply(const Options& options, const ContainerdOptions& containerd);
[[nodiscard]] int run_containerd_show(const Options& options, const ContainerdOptions& containerd);
[[nodiscard]] int run_containerd_revert(const Options& options,
                                        const ContainerdOptions& containerd);
/// Each prints a line per registry. exit_failed when a file could not be read or written.
[[nodiscard]] int run_registries_apply(const Options& options, const RegistriesOptions& registries);
[[nodiscard]] int run_registries_show(const Options& options, const RegistriesOptions& registries);
[[nodiscard]] int run_registries_revert(const Options& options,
                                        const RegistriesOptions& registries);
[[nodiscard]] int run_overlaybd_apply(const Options& options, const OverlaybdOptions& overlaybd);
[[nodiscard]] int run_overlaybd_show(const Options& options, const OverlaybdOptions& overlaybd);
[[nodiscard]] int run_overlaybd_revert(const Options& options, const OverlaybdOptions& overlaybd);
/// Prints speeds and error rates of upstream and of waggle; exit_failed when a read failed.
[[nodiscard]] int run_bench_random(const Options& options, const BenchOptions& bench);
[[nodiscard]] int run_bench_scan(const Options& options, const BenchOptions& bench);
[[nodiscard]] int run_bench_pull(const Options& options, const BenchOptions& bench);
/// Writes a new cluster key to `file` (0600, never overwriting), or to stdout when it is empty.
[[nodiscard]] int run_keygen(const Options& options, const std::string& file);

}  // namespace waggle::cli
