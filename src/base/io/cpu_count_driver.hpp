// How many CPUs this process may use, by its affinity mask and its cgroup's quota.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace waggle {

/// Returns the text of a file, or an empty string if it cannot be read.
using TextReader = std::function<std::string(const std::string& path)>;

/// The tightest CPU quota of this process's cgroup and its visible ancestors, rounded up to whole
/// CPUs; nullopt if there is none. Reads /proc/self/cgroup, /proc/self/mountinfo, and cpu.max
/// (cgroup v2) or cpu.cfs_quota_us and cpu.cfs_period_us (v1). Malformed text counts as no quota.
/// @source cgroups(7), proc_pid_mountinfo(5)
[[nodiscard]] std::optional<std::size_t> cgroup_cpu_quota(const TextReader& read);

/// The smaller of the CPUs in the affinity mask and the cgroup's quota; at least 1.
[[nodiscard]] std::size_t usable_cpu_count();

}  // namespace waggle
