// Of nested roots the innermost wins, because it may be a link that the operator has allowed.
#include "control/snapshots/warm_directory.hpp"

#include <filesystem>

namespace waggle::node {
namespace {

/// "/a/b/" for every spelling of /a/b.
std::string as_directory_prefix(const std::string& path) {
  return (std::filesystem::path(path) / "").lexically_normal().string();
}

}  // namespace

std::optional<WarmDirectory> find_warm_directory(const std::string& target,
                                                 const std::vector<std::string>& allowed,
                                                 std::string& problem) {
  const std::string path = as_directory_prefix(target);
  std::string best;
  std::string listed;
  for (const std::string& directory : allowed) {
    const std::string root = as_directory_prefix(directory);
    if (root.starts_with('/') && path.starts_with(root) && root.size() > best.size()) best = root;
    listed += (listed.empty() ? "" : ", ") + directory;
  }
  if (best.empty()) {
    problem = target + " is not below a directory in cluster.warm_directories (" +
              (listed.empty() ? "there is none" : listed) + ")";
    return std::nullopt;
  }
  std::string relative = path.substr(best.size());
  if (!relative.empty()) relative.pop_back();
  if (best.size() > 1) best.pop_back();
  return WarmDirectory{best, relative};
}

}  // namespace waggle::node
