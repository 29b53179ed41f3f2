// Reads a small file that the user names: the configuration, a key or a password.
#pragma once

#include "config/config_value.hpp"

#include <cstddef>
#include <string>

namespace waggle::node {

inline constexpr std::size_t config_file_bytes_max = std::size_t{1} << 20U;
inline constexpr std::size_t key_file_bytes_max = 4096;

/// The file's bytes, or the system's error or the limit that it exceeds. A pipe is read too, but
/// one that has no writer for 2 s, or whose writer is silent for 5 min, is refused.
/// @param bytes_max  a multiple of 1 KiB
[[nodiscard]] Parsed<std::string> read_user_file(const std::string& path, std::size_t bytes_max);

}  // namespace waggle::node
