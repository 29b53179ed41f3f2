// How many CPUs and how much memory this process may use, by the machine and its cgroup's limits.
#pragma once

#include <cstddef>
#include <cstdint>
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
/// The same for memory, in bytes: memory.max (v2) or memory.limit_in_bytes (v1).
[[nodiscard]] std::optional<std::uint64_t> cgroup_memory_limit(const TextReader& read);

/// The smaller of the CPUs in the affinity mask and the cgroup's quota; at least 1.
[[nodiscard]] std::size_t usable_cpu_count();
/// The smaller of the machine's memory and the cgroup's limit.
[[nodiscard]] std::uint64_t usable_memory_bytes();

}  // namespace waggle
