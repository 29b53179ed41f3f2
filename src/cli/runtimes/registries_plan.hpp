// Builds waggle's registries.conf.d drop-in. A [[registry]] in a drop-in replaces the earlier one
// with its prefix, so each entry repeats what the other files say. See docs/guide/podman.md.
#pragma once

#include "cli/runtimes/registries_conf.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

/// Drop-ins are read in the order of their names, and the last entry for a prefix wins.
inline constexpr const char* drop_in_name = "zz-waggle.conf";

/// The values of `--apptainer`.
enum class ApptainerRoute : std::uint8_t { automatic, mirror, direct };
[[nodiscard]] ApptainerRoute parse_apptainer_route(std::string_view text);

/// What `apply` was asked for. The drop-in records it, so that it can be rebuilt.
struct DropInRequest {
  struct Mirror {
    std::string address;  ///< host:port of waggled
    bool resolves_tags = false;
    ApptainerRoute apptainer = ApptainerRoute::automatic;
    bool has_apptainer_login = false;  ///< `apply` found one for the registry

    [[nodiscard]] bool keeps_apptainer_direct() const {
      return apptainer == ApptainerRoute::direct ||
             (apptainer == ApptainerRoute::automatic && has_apptainer_login);
    }
  };
  std::map<std::string, Mirror> registries;
  bool created_directory = false;
};
/// The request recorded in a drop-in; nullopt if waggle did not write the text.
[[nodiscard]] std::optional<DropInRequest> parse_drop_in(std::string_view text);

/// The configuration around the drop-in.
struct RegistriesFiles {
  RegistriesConf earlier;  ///< the files that are read before the drop-in
  RegistriesConf later;    ///< and after it
  std::string policy_json;
  std::vector<std::string> certificate_hosts;  ///< names of the directories in certs.d
  std::string drop_in_path;
  std::optional<std::string> drop_in;  ///< its present text
  std::string problem;                 ///< not empty: another file is unreadable or invalid
};

struct DropIn {
  struct Registry {
    bool asks_waggle = false;
    std::string message;  ///< what was left out or limited, and why
  };
  std::string text;
  std::map<std::string, Registry> registries;
};
[[nodiscard]] DropIn build_drop_in(const RegistriesFiles& files, const DropInRequest& request);

/// True if rebuilding the drop-in from the other files would not change it.
[[nodiscard]] bool is_current(const RegistriesFiles& files);

/// A clause about the entries that also capture their host's other ports; empty if there are none.
[[nodiscard]] std::string other_ports_note(const DropInRequest& request);

/// The path below waggle's address that stands for a registry or a namespace in one:
/// "registry.test_5000/team" for "registry.test:5000/team". Nullopt if the name does not start with
/// a registry or the result would not be a valid repository path.
[[nodiscard]] std::optional<std::string> mirror_path(std::string_view name);

}  // namespace waggle::cli
