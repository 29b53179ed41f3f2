// What waggle reads of Docker's settings. Docker 28 and later read hosts.toml files with
// containerd's code. See docs/reference/runtime-files.md.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace waggle::cli {

inline constexpr const char* docker_needs =
    "`docker pull` reads these files from Docker 28 on, and only with the containerd image store "
    "(`docker info` then shows io.containerd.snapshotter.v1); otherwise use registry-mirrors in "
    "daemon.json";

struct DockerConfig {
  std::string problem;  ///< not empty: daemon.json cannot be used, and why
  std::string pid_file = "/var/run/docker.pid";
  bool has_classic_store = false;  ///< the containerd image store is switched off
  /// As HostsTree::excluded. Docker drops `registry-mirrors` and `insecure-registries` for a
  /// registry whose hosts.toml names a mirror.
  std::map<std::string, std::string> excluded;
};

/// The value of --config-file; empty if there is none. @param command_line  as in /proc/PID/cmdline
[[nodiscard]] std::string dockerd_config_file(std::string_view command_line);

/// @param daemon_json   empty if there is no such file
/// @param command_line  of the running dockerd, with a NUL after each word
/// @source moby daemon/hosts.go: mergeLegacyConfig
[[nodiscard]] DockerConfig parse_docker_config(std::string_view daemon_json,
                                               std::string_view command_line = {});

}  // namespace waggle::cli
