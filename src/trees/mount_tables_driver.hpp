// Finds the mounts of a volume in the mount tables of processes, whatever their mount namespace.
// Every call blocks. Design: docs/internals/snapshots.md.
#pragma once

#include <map>
#include <optional>
#include <string>

namespace waggle::mirror {

/// By the id of a volume: a process whose mount table has the volume or a part of it.
using MountUsers = std::map<std::string, std::optional<int>>;

/// Asks the processes that /proc shows to the caller. Costs O(processes) for all volumes together,
/// unless each one's `likely` process is such a process.
[[nodiscard]] MountUsers find_mount_users(MountUsers likely);

/// False in a container, and where /proc hides other users' processes.
[[nodiscard]] bool sees_all_processes();
/// A process for which `directory` is a link to `tree`, among those that the caller may inspect.
/// An ordinary user's own job that cannot be inspected counts too. Costs O(processes).
[[nodiscard]] std::optional<int> find_link_user(const std::string& directory,
                                                const std::string& tree);

}  // namespace waggle::mirror
