// Small text files of other programs: read whole, replaced in one step.
#pragma once

#include "base/error.hpp"
#include "base/io/read_file_driver.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace waggle::cli {

/// Empty when it cannot be read; read_text_file also says why.
[[nodiscard]] std::string read_text(const std::filesystem::path& path);

inline constexpr unsigned public_file_mode = 0644;
inline constexpr unsigned private_file_mode = 0600;

/// Writes beside `path`, syncs and renames: readers see the old text or the new. Owner and mode of
/// an existing file are kept; a new one gets `mode`, and no file gets more than private_file_mode
/// if that is asked for. A symbolic link stays one: its target is replaced.
[[nodiscard]] Result<void> replace_text(const std::filesystem::path& path, const std::string& text,
                                        unsigned mode = public_file_mode);

/// Creates the directory of `file` with the file already in it: readers never see it empty.
/// Missing parents are created too.
[[nodiscard]] Result<void> create_directory_with(const std::filesystem::path& file,
                                                 const std::string& text, unsigned mode);

/// The absolute path without symbolic links, as far as it exists.
[[nodiscard]] std::filesystem::path real_path(const std::filesystem::path& path);

/// The directories in `path`, sorted; none when it cannot be read.
[[nodiscard]] std::vector<std::filesystem::path> directories_in(const std::filesystem::path& path);

}  // namespace waggle::cli
