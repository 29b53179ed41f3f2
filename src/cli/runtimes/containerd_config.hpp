// What waggle reads of containerd's files: where config.toml makes it look for hosts.toml files,
// and the order of hosts in one of them. See docs/guide/runtimes.md.
#pragma once

#include <compare>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

inline constexpr const char* default_hosts_dir = "/etc/containerd/certs.d";
inline constexpr const char* byte_order_mark_problem =
    "line 1: containerd 2.x reads no byte order mark; save the file as UTF-8 without one";

/// A release of containerd; {0, 0} means unknown.
struct ContainerdRelease {
  int generation = 0;  ///< the 2 of 2.1
  int feature = 0;     ///< the 1 of 2.1
  auto operator<=>(const ContainerdRelease&) const = default;
};
/// Stands for a 2.x release whose number is unknown.
inline constexpr ContainerdRelease recent_containerd{2, 999};

/// Parses "1.7", "v2.1.4" or the output of `containerd --version`; unknown for anything else.
[[nodiscard]] ContainerdRelease parse_containerd_release(std::string_view text);

struct ConfigFault {
  std::string what;
  std::string to_do;
};

struct ContainerdConfig {
  std::string root = "/var/lib/containerd";
  std::string state = "/run/containerd";
  int version = 1;                        ///< of the file's format; 3 since containerd 2.0
  std::vector<std::string> imports;       ///< of the first file: paths and glob patterns
  std::vector<std::string> config_paths;  ///< of the CRI plugin's registry section
  bool config_path_has_colon = false;
  bool has_mirrors = false;    ///< the older `registry.mirrors`, which excludes config_path
  bool pulls_locally = false;  ///< a setting keeps CRI pulls out of the transfer service
  std::string section;         ///< the plugin in whose `registry` table config_path belongs
  bool lacks_version = false;  ///< 1.x ignores the file's CRI section until it says `version = 2`
  /// The number, from 1, of the imported file whose CRI section replaces all earlier ones in 1.x.
  std::size_t replacing_import = 0;
  bool import_lacks_path = false;  ///< that section has no config_path
  std::string replacing_file;      ///< its name; set by whoever read the texts
  /// Set by whoever read the texts: files whose settings are unknown, and why.
  std::vector<ConfigFault> file_faults;
  bool is_there = true;       ///< set by whoever read the text: there is such a file
  ContainerdRelease release;  ///< as given, but 2.x if only 2.x can read the file
};
/// @param imported  texts of the imported files, in the order in which containerd loads them
/// @source containerd docs/cri/registry.md: one or more directories, separated by colons
[[nodiscard]] ContainerdConfig parse_containerd_config(
    std::string_view toml, const std::vector<std::string>& imported = {},
    ContainerdRelease release = {});

/// Why this release does not load a config.toml or an imported file: "line 3: ..."; else empty.
[[nodiscard]] std::string config_file_problem(std::string_view toml, ContainerdRelease release);

/// Splits a colon-separated list of directories and cleans each path as Go does.
[[nodiscard]] std::vector<std::string> split_paths(std::string_view list);

/// The directories that containerd may search, in order. Always contains `hosts_dir`.
[[nodiscard]] std::vector<std::string> search_path(const ContainerdConfig& config,
                                                   const std::string& hosts_dir);

/// Why pulls through CRI will not read `hosts_dir`; empty when they will.
/// @param file  config.toml's name, for the text
[[nodiscard]] std::vector<ConfigFault> config_faults(const ContainerdConfig& config,
                                                     const std::string& file,
                                                     const std::string& hosts_dir);

/// config_faults, one sentence each.
[[nodiscard]] std::vector<std::string> missing_settings(const ContainerdConfig& config,
                                                        const std::string& file,
                                                        const std::string& hosts_dir);

struct HostEntry {
  std::string url;                        ///< without a slash at the end
  std::vector<std::string> capabilities;  ///< empty: not given, which means all
  std::size_t line = 0;                   ///< of its table's header, from 1
};
struct HostsFile {
  std::string server;            ///< empty: not given, the registry itself
  std::vector<HostEntry> hosts;  ///< in the file's order, which is containerd's order of asking
  std::string problem;           ///< not empty: no TOML, and containerd ignores the file
};
/// @source containerd docs/hosts.md
[[nodiscard]] HostsFile parse_hosts_toml(std::string_view toml);

}  // namespace waggle::cli
