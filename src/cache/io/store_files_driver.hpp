// File operations on the data directory that both the running store and start-up recovery need.
// Layout: docs/internals/cache-format.md.
#pragma once

#include "base/digest.hpp"
#include "base/error.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/store_paths.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace waggle::cache {

/// As FileOps::stat, but a missing file is nullopt instead of an error.
[[nodiscard]] Result<std::optional<FileStat>> find_file(FileOps& ops, const std::string& path);

/// Deletes a partial's files and directory. Missing files are no error. Attempts every step and
/// returns the first error.
Result<void> delete_partial_files(FileOps& ops, const std::string& directory);

/// The blob size recorded in the sidecar; nullopt without a readable sidecar of this digest.
[[nodiscard]] std::optional<std::uint64_t> read_proven_size(FileOps& ops, const StorePaths& paths,
                                                            const Digest& digest);

/// Deletes sidecars without a stored or damaged blob, oldest first, until `keep` of them remain.
/// Returns how many do. Cost: up to three stats per sidecar.
[[nodiscard]] Result<std::size_t> prune_sidecars(FileOps& ops, const StorePaths& paths,
                                                 std::size_t keep);

}  // namespace waggle::cache
