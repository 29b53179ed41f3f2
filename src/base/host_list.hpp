// Slurm's host lists, such as gpu[01-04,10], as `scontrol show hostnames` expands them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace waggle {

inline constexpr std::size_t host_list_names_max = 16384;

/// Splits at any of the separators, except inside brackets.
[[nodiscard]] std::vector<std::string_view> split_outside_brackets(std::string_view text,
                                                                   std::string_view separators);

/// Brackets that hold anything but numbers and ranges, such as an IPv6 address, stay as they are.
/// @param problem  set if the result is empty
[[nodiscard]] std::vector<std::string> expand_host_list(std::string_view term,
                                                        std::string& problem);

}  // namespace waggle
