// The files of one commit, read from the Hub's JSON. The Hub's names are not trusted: this is the
// one place that lets them become paths.
#pragma once

#include "base/digest.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "trees/file_error.hpp"
#include "trees/file_filter.hpp"
#include "trees/tree_file.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

inline constexpr std::size_t model_files_max = 1'000'000;
inline constexpr std::size_t model_pages_max = 100'000;

/// The commit that the answer to ModelReference::info_route names.
[[nodiscard]] FileResult<std::string> parse_model_commit(std::string_view info_json);

/// Collects the pages of ModelReference::tree_route. Files that are not selected are not checked.
class ModelListing {
 public:
  /// @param path  ModelReference::path: only this file, or the files below this directory
  explicit ModelListing(FileFilter filter = {}, std::string path = {});

  /// Fails for text that is no listing, for a path that is not safe or is listed with two contents,
  /// and beyond model_files_max and model_pages_max.
  [[nodiscard]] FileResult<void> add_page(std::string_view tree_json);
  /// The selected files by path. Fails if there is none, or if one is also another's directory.
  [[nodiscard]] FileResult<std::vector<TreeFile>> files() const;

 private:
  [[nodiscard]] bool selects(const std::string& path) const;

  FileFilter filter_;
  std::string path_;
  std::map<std::string, TreeFile> files_;
  std::size_t page_count_ = 0;
  std::size_t listed_count_ = 0;
};

}  // namespace waggle::mirror
