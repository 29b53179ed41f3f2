// Which files of a tree a user wants: --include and --exclude.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// The allow_patterns and ignore_patterns of huggingface_hub: Python's fnmatch on the whole path,
/// so `*` also matches "/". A pattern that ends in "/" matches everything in that directory.
struct FileFilter {
  std::vector<std::string> include;  ///< empty: everything
  std::vector<std::string> exclude;

  [[nodiscard]] bool accepts(std::string_view path) const;
};

}  // namespace waggle::mirror
