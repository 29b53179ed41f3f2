// Finds the mounts of a volume in the mount tables of processes, whatever their mount namespace.
// Every call blocks. Design: docs/design/snapshots.md.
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

}  // namespace waggle::mirror
