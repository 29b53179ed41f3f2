// Missing files and directories are not errors here: containerd treats them as empty, too.
#include "cli/runtimes/containerd_files_driver.hpp"

#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>

#include <glob.h>
#include <unistd.h>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> expand_pattern(const fs::path& pattern) {
  glob_t found{};
  std::vector<fs::path> paths;
  if (::glob(pattern.c_str(), 0, nullptr, &found) == 0)
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  return paths;
}

/// The texts of `file` and of all that it imports, breadth first, each file once.
std::vector<std::string> read_with_imports(const fs::path& file) {
  std::error_code error;
  std::vector<fs::path> files{file};
  std::vector<std::string> texts;
  for (std::size_t i = 0; i < files.size(); ++i) {
    texts.push_back(read_text(files[i]));
    for (const auto& pattern : parse_containerd_config(texts.back()).imports) {
      for (const auto& path : expand_pattern(files[i].parent_path() / pattern)) {
        const auto is_same = [&](const fs::path& seen) {
          return fs::equivalent(seen, path, error);
        };
        if (fs::exists(path, error) && std::none_of(files.begin(), files.end(), is_same))
          files.push_back(path);
      }
    }
  }
  return texts;
}

ContainerdRelease release_on_path() {
  FILE* pipe = ::popen("containerd --version 2>/dev/null", "r");  // NOLINT(cert-env33-c): constant
  if (pipe == nullptr) return {};
  std::array<char, 256> line{};
  const bool answered = std::fgets(line.data(), line.size(), pipe) != nullptr;
  ::pclose(pipe);
  return answered ? parse_containerd_release(line.data()) : ContainerdRelease{};
}

/// The containerd that runs need not be the one on PATH: k3s and RKE2 bring their own.
ContainerdRelease detect_release(const fs::path& state) {
  const auto installed = release_on_path();
  std::error_code error;
  const bool runs_2 = fs::exists(state / "io.containerd.sandbox.controller.v1.shim", error);
  return runs_2 && installed.generation < 2 ? recent_containerd : installed;
}

bool others_may(const fs::path& path, fs::perms permission) {
  std::error_code error;
  return (fs::status(path, error).permissions() & permission) != fs::perms::none;
}

HostDirectory load_directory(std::size_t root, const fs::path& path) {
  HostDirectory directory{.root = root, .name = path.filename().string()};
  std::error_code error;
  std::error_code ignored;
  for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error)) {
    if (!it->is_directory(ignored)) directory.files.push_back(it->path().filename().string());
  }
  std::sort(directory.files.begin(), directory.files.end());
  directory.is_unreadable = static_cast<bool>(error);
  const fs::path file = path / "hosts.toml";
  if (!fs::exists(file, ignored)) return directory;
  directory.hosts_toml = read_text(file);
  directory.is_unreadable |= ::access(file.c_str(), R_OK) != 0;
  directory.is_private = !others_may(file, fs::perms::others_read) ||
                         !others_may(path, fs::perms::others_exec) ||
                         !others_may(path.parent_path(), fs::perms::others_exec);
  for (const auto& named : top_level_files(directory.original_text(), path.string()))
    directory.names_missing_file |= !fs::exists(named, ignored);
  return directory;
}

void mark_shared_files(HostsTree& tree) {
  std::map<fs::path, std::vector<HostDirectory*>> users;
  std::error_code error;
  for (auto& directory : tree.directories) {
    if (directory.root == tree.own_root)
      users[fs::weakly_canonical(tree.path(directory) + "/hosts.toml", error)].push_back(
          &directory);
  }
  for (const auto& [file, directories] : users) {
    for (auto* directory : directories) directory->is_shared = directories.size() > 1;
  }
}

}  // namespace

ContainerdConfig load_containerd_config(const std::string& file, const std::string& release) {
  const auto texts = read_with_imports(file);
  const std::vector<std::string> imported(texts.begin() + 1, texts.end());
  const auto known = release.empty()
                         ? detect_release(parse_containerd_config(texts.front(), imported).state)
                         : parse_containerd_release(release);
  auto config = parse_containerd_config(texts.front(), imported, known);
  config.is_there = ::access(file.c_str(), R_OK) == 0;
  return config;
}

HostsTree load_hosts_tree(const std::vector<std::string>& roots, const std::string& hosts_dir,
                          ContainerdRelease release) {
  HostsTree tree{.release = release};
  std::error_code error;
  for (const auto& root : roots) {
    const auto path = fs::absolute(root, error);
    if (std::find(tree.roots.begin(), tree.roots.end(), path.string()) != tree.roots.end())
      continue;
    if (root == hosts_dir) tree.own_root = tree.roots.size();
    for (const auto& directory : directories_in(path))
      tree.directories.push_back(load_directory(tree.roots.size(), directory));
    tree.roots.push_back(path.string());
  }
  mark_shared_files(tree);
  const fs::path own = tree.roots.at(tree.own_root);
  if (!fs::exists(own, error)) {
    tree.new_origin = fs::exists(own.parent_path(), error) ? HostsOrigin::new_hosts_dir
                                                           : HostsOrigin::new_config_dir;
  }
  return tree;
}

}  // namespace waggle::cli
