// Registry names as users type them in configuration files and on the command line.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// Lower case; docker.io for its aliases index.docker.io and registry-1.docker.io. Settings and
/// credentials are looked up under this name.
[[nodiscard]] std::string canonical_registry(std::string_view registry);

/// Removes what surrounds a pasted name: blanks, line ends, a UTF-8 byte order mark, and a leading
/// https://, http://, docker://, oci:// or the kubelet's docker-pullable:// in any letter case.
[[nodiscard]] std::string_view bare_name(std::string_view typed);

struct RegistryScope {
  std::string registry;  ///< lower case; docker.io for index.docker.io
  std::string path;      ///< "" or "team/app"
  bool operator==(const RegistryScope&) const = default;
};
/// Splits "https://Reg.Test/v2/team/" into "reg.test" and "team". Nothing is validated, so the
/// registry may be a pattern.
[[nodiscard]] RegistryScope split_registry_scope(std::string_view typed);

/// The host[:port] under which container clients know a registry: "https://Reg.Test/v2/" gives
/// "reg.test", and "index.docker.io" gives "docker.io". nullopt if the text names no registry: it
/// is empty, has a user or a repository path, or its host or port is not valid.
[[nodiscard]] std::optional<std::string> normalize_registry_name(std::string_view typed);

/// The registry that the first segment of a name may stand for; empty when it cannot be one.
/// @source Docker's reference grammar: a host has a dot or a port, or is "localhost"
[[nodiscard]] std::string registry_of_segment(std::string_view segment);

}  // namespace waggle::mirror
