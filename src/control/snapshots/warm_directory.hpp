// Decides whether `waggle warm --to` or `--mount` may write to a directory.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

struct WarmDirectory {
  std::string root;      ///< one of cluster.warm_directories
  std::string relative;  ///< the way from there, without ".."; empty: the root itself

  [[nodiscard]] std::string path() const { return (root == "/" ? "" : root) + "/" + relative; }
};

/// Looks only at the text of the paths, so the writer must follow no link below the root.
/// @param problem  set if the result is nullopt
[[nodiscard]] std::optional<WarmDirectory> find_warm_directory(
    const std::string& target, const std::vector<std::string>& allowed, std::string& problem);

}  // namespace waggle::node
