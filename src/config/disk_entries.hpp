// The rules for the entries of cache.disks that need no look at the machine.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace waggle::node {

inline constexpr std::size_t disk_entries_max = 64;

/// Without dots, doubled slashes and a slash at the end. A relative path stays as it is.
[[nodiscard]] std::string normal_path(const std::string& path);

/// Why these entries cannot be used together; empty if they can.
/// @param places  what each leads to, as normal paths  @param data_dir  likewise
[[nodiscard]] std::string disk_entries_problem(const std::vector<std::string>& entries,
                                               const std::vector<std::string>& places,
                                               const std::string& data_dir);

}  // namespace waggle::node
