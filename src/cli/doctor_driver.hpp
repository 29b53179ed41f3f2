// What only a command on the node can see: whether the daemon answers, whether its ports are its
// own, what containerd is configured to do, and what containerd keeps of wrong bytes.
#pragma once

#include "cli/http_client_driver.hpp"
#include "cli/verb.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace waggle::cli {

/// One line of the doctor's. `level`: ok, warn or fail.
struct Finding {
  std::string level, check, what, to_do;
};

/// A GET that fails with timed_out after `limit`.
[[nodiscard]] Result<ApiReply> get_within(const std::string& api, const std::string& path,
                                          std::chrono::seconds limit);

/// Containerd's root directory: the option, or what its configuration says.
[[nodiscard]] std::string containerd_root(const DoctorOptions& options);

/// The unfinished ingests below containerd's `root` whose reference names `digest`: their
/// directories, sorted.
[[nodiscard]] std::vector<std::string> find_ingests(const std::string& root,
                                                    const std::string& digest);

/// Whether containerd asks one of `mirrors` (host:port).
void check_containerd(const DoctorOptions& options, const std::vector<std::string>& mirrors,
                      std::vector<Finding>& out);

/// The same for Docker; no finding unless `waggle docker apply` has run.
/// @param config_file  daemon.json
void check_docker(const std::string& config_file, const std::vector<std::string>& mirrors,
                  std::vector<Finding>& out);

/// Whether Hugging Face clients in this environment reach the node that HF_ENDPOINT names, or else
/// this one; no finding if they do.
void check_proxy_variables(std::vector<Finding>& out);

/// Whether overlaybd reads through one of `mirrors`; no finding if `config_file` does not exist.
/// @param config_file  overlaybd.json
void check_overlaybd(const std::string& config_file, const std::vector<std::string>& mirrors,
                     std::vector<Finding>& out);

/// Whether the drop-in of `waggle registries apply` is up to date, and whether Apptainer depends on
/// waggled through it; no finding if there is none.
/// @param config_file  registries.conf
void check_registries(const std::string& config_file, bool is_daemon_running,
                      std::vector<Finding>& out);

/// Wrong bytes that were given out within the last 24 h, and what containerd still holds of them.
/// @param tainted  of /api/v1/status: digests, or objects with a `digest`; null when absent
void check_tainted(const nlohmann::ordered_json& tainted, const std::string& root,
                   std::vector<Finding>& out);

/// Whether /livez of each listener (host:port) echoes a nonce.
void check_listeners(const std::vector<std::string>& listeners, std::vector<Finding>& out);

/// What `waggled --check` says of the configuration, for a daemon that does not answer. Root
/// can read every file, so it repeats the check as waggled's user.
void check_configuration(const DoctorOptions& options, std::vector<Finding>& out);

}  // namespace waggle::cli
