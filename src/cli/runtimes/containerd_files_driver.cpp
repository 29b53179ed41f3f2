// Missing files and directories are not errors here: containerd treats them as empty, too.
#include "cli/runtimes/containerd_files_driver.hpp"

#include "base/text.hpp"
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <set>

#include <glob.h>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

/// As in containerd, only a path with "*" is a pattern, and it also matches hidden files.
std::vector<fs::path> expand_import(const fs::path& directory, const std::string& name) {
  const fs::path pattern = (directory / name).lexically_normal();
  if (name.find('*') == std::string::npos) return {pattern};
  glob_t found{};
  std::vector<fs::path> paths;
  if (::glob(pattern.c_str(), GLOB_PERIOD, nullptr, &found) == 0)
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  std::erase_if(paths, [](const fs::path& path) {
    return path.lexically_normal() != path;  // "*" has matched "." or ".."
  });
  return paths;
}

struct ConfigFile {
  fs::path path;
  TextFile content;
};

/// `file` and all that it imports, breadth first, each file once.
std::vector<ConfigFile> read_with_imports(const fs::path& file) {
  std::vector<ConfigFile> files{{file, read_text_file(file)}};
  std::set<fs::path> seen{real_path(file)};
  for (std::size_t i = 0; i < files.size(); ++i) {
    const auto config = parse_containerd_config(files[i].content.bytes);
    for (const auto& name : config.imports) {
      for (const auto& path : expand_import(files[i].path.parent_path(), name)) {
        if (seen.insert(real_path(path)).second) files.push_back({path, read_text_file(path)});
      }
    }
  }
  return files;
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
  if (error) directory.read_problem = "cannot be read: " + error.message();
  const fs::path file = path / "hosts.toml";
  if (!fs::exists(file, ignored)) return directory;
  const auto content = read_text_file(file);
  directory.hosts_toml = content.bytes;
  if (!content.problem.empty()) directory.read_problem = content.problem;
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
  const auto files = read_with_imports(file);
  const std::string& text = files.front().content.bytes;
  std::vector<std::string> imported;
  for (std::size_t i = 1; i < files.size(); ++i) imported.push_back(files[i].content.bytes);
  const auto known = release.empty() ? detect_release(parse_containerd_config(text, imported).state)
                                     : parse_containerd_release(release);
  auto config = parse_containerd_config(text, imported, known);
  std::error_code error;
  config.is_there = fs::exists(file, error);
  if (config.replacing_import > 0) config.replacing_file = files.at(config.replacing_import).path;
  for (const auto& [path, content] : files) {
    // Only 1.x insists that an imported file exists.
    if (config.release.generation != 1 && !fs::exists(path, error)) continue;
    if (!content.problem.empty()) {
      config.file_faults.push_back(
          {path.string() + " " + content.problem,
           "check that this is containerd's file and that you may read it"});
    } else if (const auto why = config_file_problem(content.bytes, config.release); !why.empty()) {
      config.file_faults.push_back({"containerd cannot load " + path.string(), "fix " + why});
    }
  }
  return config;
}

HostsTree load_hosts_tree(const std::vector<std::string>& roots, const std::string& hosts_dir,
                          ContainerdRelease release) {
  HostsTree tree{.release = release};
  std::error_code error;
  for (const auto& root : roots) {
    const auto path = fs::absolute(root, error);
    const auto same = std::find_if(tree.roots.begin(), tree.roots.end(), [&](const auto& earlier) {
      return real_path(earlier) == real_path(path);
    });
    if (root == hosts_dir) tree.own_root = static_cast<std::size_t>(same - tree.roots.begin());
    if (same != tree.roots.end()) continue;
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

DockerFiles load_docker_files(const std::string& file, std::string hosts_dir) {
  if (hosts_dir.empty()) hosts_dir = fs::path(file).replace_filename("certs.d").string();
  hosts_dir = mirror::without_final_slashes(hosts_dir);
  auto content = read_text_file(file);
  const std::string pid(
      mirror::trim_pasted(read_text(parse_docker_config(content.bytes).pid_file)));
  const std::string flags = pid.empty() ? "" : read_text("/proc/" + pid + "/cmdline");
  const std::string other = dockerd_config_file(flags);
  if (!other.empty()) content = read_text_file(fs::path("/proc") / pid / "cwd" / other);
  DockerFiles files{parse_docker_config(content.bytes, flags),
                    load_hosts_tree({hosts_dir}, hosts_dir, recent_containerd)};
  std::error_code error;
  if (!content.problem.empty() && (fs::exists(file, error) || error))
    files.config.problem = content.problem;
  if (!other.empty() && !(content.problem + files.config.problem).empty())
    files.config.problem = "is replaced by dockerd's --config-file " + other + ", which " +
                           (content.problem.empty() ? files.config.problem : content.problem);
  files.tree.runtime = "docker";
  files.tree.excluded = files.config.excluded;
  return files;
}

}  // namespace waggle::cli
