// Stages files in a SnapshotDirectory, several at once, each from the cheapest place that has it.
#pragma once

#include "cli/get/mirror_connection_driver.hpp"
#include "cli/get/progress_driver.hpp"
#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include <cstdint>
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
  mirror::ModelFile file;  ///< with its path in the directory
  std::string name;        ///< for messages
  std::string target;      ///< at the mirror
  FileSource source = FileSource::mirror;
};

struct DownloadSettings {
  MirrorAccess access;
  std::string data_dir;  ///< waggled's; it need not be readable
  unsigned jobs = 1;
};

/// Stages and publishes all files, and sets the source of each. The first failure stops the others;
/// what they have is kept for the next run.
[[nodiscard]] mirror::ModelResult<void> download_all(std::vector<Download>& downloads,
                                                     const std::string& directory,
                                                     mirror::SnapshotOptions options,
                                                     const DownloadSettings& settings,
                                                     Progress& progress);

}  // namespace waggle::cli
