// Stages files in a TreeWriter, several at once, each from the cheapest place that has it.
#pragma once

#include "cli/get/mirror_client_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/tree_writer_driver.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

enum class FileSource : std::uint8_t {
  present,  ///< the target or an earlier run had it
  reflink,  ///< from waggled's cache
  copy,     ///< from waggled's cache
  mirror,
};
[[nodiscard]] std::string_view to_text(FileSource source);

struct Download {
  mirror::TreeFile file;  ///< with its path in the directory
  std::string name;       ///< for messages
  std::string target;     ///< at the mirror
  FileSource source = FileSource::mirror;
  /// Set for content without a hash, which is known by its version.
  std::optional<std::string> etag{};
  std::string origin{};  ///< of such content: s3://BUCKET/KEY, or the URL with its query

  /// Sets `etag`, and the size and hash of `file`. @pre `origin` is set
  void set_version(const ObjectVersion& version);
};

struct DownloadSettings {
  MirrorAccess access;
  std::string data_dir;  ///< waggled's; it need not be readable
  unsigned jobs = 1;
  /// Of the files at once, so that the node's cache can take and share them. One may be larger.
  std::uint64_t open_bytes_max = UINT64_MAX;
  std::vector<std::string> disks{};  ///< as data_dir, for the working entries of cache.disks
};

/// Tells the user if it has to wait for another writer.
[[nodiscard]] mirror::FileResult<mirror::TreeWriter> open_tree(const std::string& directory,
                                                               mirror::TreeOptions options,
                                                               Progress& progress);
/// The cause, and what has become of the staged files.
[[nodiscard]] mirror::FileError give_up(mirror::TreeWriter& writer, const mirror::FileError& cause);
/// Stages and publishes all files, and sets the source of each. The first failure stops the others;
/// see TreeWriter::give_up() for what they have.
[[nodiscard]] mirror::FileResult<void> download_all(std::vector<Download>& downloads,
                                                    mirror::TreeWriter& writer,
                                                    const DownloadSettings& settings,
                                                    Progress& progress);

/// The file that `-o` names. A link is followed, as `cp` does.
/// @param name  of the file if `output` is a directory; empty: the result is then empty too
[[nodiscard]] std::filesystem::path file_destination(const std::string& output,
                                                     const std::string& name);

/// download_all for one file, which gets its name from `path`.
[[nodiscard]] mirror::FileResult<void> download_file(Download& download,
                                                     const std::filesystem::path& path,
                                                     const DownloadSettings& settings,
                                                     Progress& progress);

}  // namespace waggle::cli
