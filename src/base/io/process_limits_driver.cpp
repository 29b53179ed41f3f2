// Finds this process's cgroup directories and reads their limits.
#include "base/io/process_limits_driver.hpp"

#include "base/io/read_file_driver.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <sstream>
#include <string_view>
#include <thread>
#include <vector>

#include <sched.h>
#include <unistd.h>

namespace waggle {
namespace {

/// The mount table of a node with thousands of containers has a few MiB.
constexpr std::size_t proc_file_bytes_max = 16U << 20U;

struct CgroupMount {
  bool is_v2 = false;
  std::string root;       ///< the cgroup that is mounted
  std::string directory;  ///< where
};

std::vector<std::string> fields_of(const std::string& text, char separator) {
  std::vector<std::string> fields;
  std::istringstream stream(text);
  for (std::string field; std::getline(stream, field, separator);) fields.push_back(field);
  return fields;
}

bool names_controller(const std::string& list, const std::string& controller) {
  return ("," + list + ",").find("," + controller + ",") != std::string::npos;
}

/// Decodes the octal escapes of a path in mountinfo, and drops a final slash.
std::string mount_path(std::string_view field) {
  std::string path;
  while (!field.empty()) {
    unsigned code = 0;
    const bool is_escape =
        field.size() >= 4 && field[0] == '\\' &&
        std::from_chars(field.data() + 1, field.data() + 4, code, 8).ptr == field.data() + 4;
    path.push_back(is_escape ? static_cast<char>(code) : field[0]);
    field.remove_prefix(is_escape ? 4 : 1);
  }
  if (path.ends_with('/')) path.pop_back();
  return path;
}

/// The mounts that can hold the controller's limit.
std::vector<CgroupMount> cgroup_mounts(const std::string& mountinfo,
                                       const std::string& controller) {
  std::vector<CgroupMount> mounts;
  for (const std::string& line : fields_of(mountinfo, '\n')) {
    const std::size_t dash = line.find(" - cgroup");
    if (dash == std::string::npos) continue;
    const auto place = fields_of(line.substr(0, dash), ' ');
    const auto kind = fields_of(line.substr(dash + 3), ' ');  // type, source, options
    if (place.size() < 5 || kind.size() < 3) continue;
    const bool is_v2 = kind[0] == "cgroup2";
    if (is_v2 || names_controller(kind[2], controller))
      mounts.push_back({is_v2, mount_path(place[3]), mount_path(place[4])});
  }
  return mounts;
}

/// This process's cgroup below the mount's root: empty, or a path that begins with a slash.
std::optional<std::string> own_cgroup(const std::string& memberships, const CgroupMount& mount,
                                      const std::string& controller) {
  for (const std::string& line : fields_of(memberships, '\n')) {
    const auto fields =
        fields_of(line, ':');  // hierarchy, controllers, a path that may have colons
    if (fields.size() < 3) continue;
    if (mount.is_v2 ? fields[0] != "0" : !names_controller(fields[1], controller)) continue;
    std::string path = line.substr(fields[0].size() + fields[1].size() + 2);
    if (!path.ends_with('/')) path.push_back('/');
    if (!path.starts_with(mount.root + "/") || path.starts_with("/../")) return std::nullopt;
    return path.substr(mount.root.size(), path.size() - mount.root.size() - 1);
  }
  return std::nullopt;
}

std::optional<std::uint64_t> quota_in(const std::string& directory, bool is_v2,
                                      const TextReader& read) {
  std::istringstream text(is_v2 ? read(directory + "/cpu.max")
                                : read(directory + "/cpu.cfs_quota_us") + " " +
                                      read(directory + "/cpu.cfs_period_us"));
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (!(text >> quota >> period) || quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<std::uint64_t>((quota - 1) / period + 1);
}

std::optional<std::uint64_t> memory_limit_in(const std::string& directory, bool is_v2,
                                             const TextReader& read) {
  std::istringstream text(read(directory + (is_v2 ? "/memory.max" : "/memory.limit_in_bytes")));
  std::int64_t bytes = 0;
  if (!(text >> bytes) || bytes <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(bytes);
}

std::size_t affinity_cpu_count() {
  std::array<cpu_set_t, 8> mask{};  // 8,192 CPUs, the most that Linux supports
  if (::sched_getaffinity(0, sizeof(mask), mask.data()) != 0)
    return std::thread::hardware_concurrency();
  return static_cast<std::size_t>(CPU_COUNT_S(sizeof(mask), mask.data()));
}

/// The least of what `limit_in` finds in this process's cgroups and their ancestors.
std::optional<std::uint64_t> tightest_limit(const std::string& controller, const TextReader& read,
                                            decltype(quota_in)& limit_in) {
  const std::string memberships = read("/proc/self/cgroup");
  std::optional<std::uint64_t> tightest;
  for (const CgroupMount& mount : cgroup_mounts(read("/proc/self/mountinfo"), controller)) {
    std::optional<std::string> path = own_cgroup(memberships, mount, controller);
    while (path) {
      const auto limit = limit_in(mount.directory + *path, mount.is_v2, read);
      if (limit && (!tightest || *limit < *tightest)) tightest = limit;
      if (path->empty()) break;
      path->resize(path->rfind('/'));
    }
  }
  return tightest;
}

std::string read_system_file(const std::string& path) {
  const auto text = read_file(path, proc_file_bytes_max);
  return text ? *text : std::string();
}

}  // namespace

std::optional<std::size_t> cgroup_cpu_quota(const TextReader& read) {
  return tightest_limit("cpu", read, quota_in);
}

std::optional<std::uint64_t> cgroup_memory_limit(const TextReader& read) {
  return tightest_limit("memory", read, memory_limit_in);
}

std::size_t usable_cpu_count() {
  const std::size_t cpus = std::max<std::size_t>(1, affinity_cpu_count());
  return std::min(cpus, cgroup_cpu_quota(read_system_file).value_or(cpus));
}

std::uint64_t usable_memory_bytes() {
  const auto installed =
      static_cast<std::uint64_t>(std::max(0L, ::sysconf(_SC_PHYS_PAGES)) * ::sysconf(_SC_PAGESIZE));
  return std::min(installed, cgroup_memory_limit(read_system_file).value_or(installed));
}

}  // namespace waggle
