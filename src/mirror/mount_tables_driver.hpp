// Finds the mounts of a volume in the mount tables of processes, whatever their mount namespace.
// Every call blocks. Design: docs/design/snapshots.md.
#pragma once

#include <optional>
#include <string>

namespace waggle::mirror {

/// Returns a process whose mount table has the volume or a part of it. Only the processes that
/// /proc shows to the caller are asked. Costs O(processes) unless `likely` is such a process.
[[nodiscard]] std::optional<int> find_process_with_mount(const std::string& volume_id,
                                                         std::optional<int> likely = std::nullopt);

}  // namespace waggle::mirror
