// The source of an overlay is waggle:ID:GENERATION, so mount tables show it like a bind mount's id.
#include "trees/tree_layers_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/io/selinux_driver.hpp"
#include "base/limits.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <sstream>

namespace waggle::mirror {
namespace {

std::filesystem::path folder_above(const std::string& tree) {
  return std::filesystem::path(tree).parent_path();
}

std::string source_prefix_of(const std::string& tree) {
  return "waggle:" + folder_above(tree).filename().string() + ":";
}

}  // namespace

std::string TreeLayers::file_of(const std::string& tree) { return folder_above(tree) / "layers"; }

std::string TreeLayers::top_of(const std::string& tree) { return folder_above(tree) / "empty"; }

std::optional<TreeLayers> TreeLayers::read(const std::string& tree) {
  const auto text = read_file(file_of(tree), limits::MiB, PipeTimeouts{});
  if (!text) return std::nullopt;
  TreeLayers layers;
  std::istringstream lines(*text);
  lines >> layers.generation >> std::ws;
  const std::string end = "/volumes/" + folder_above(tree).filename().string() + "/tree";
  for (std::string line; std::getline(lines, line);) {
    if (line.ends_with(end)) layers.roots.push_back(line);
  }
  return layers;
}

std::string TreeLayers::encode() const {
  std::string text = std::to_string(generation) + "\n";
  for (const std::string& root : roots) text += root + "\n";
  return text;
}

int TreeLayers::mount_on(const std::string& tree, unsigned long flags) const {
  // The files of the upper layers hide the tree's links to them.
  std::vector<std::string> paths{top_of(tree)};
  paths.append_range(roots);
  paths.push_back(tree);
  std::vector<Descriptor> opened;
  // A disk may have gone just now. The overlay is then outdated from the start, and is replaced.
  std::uint64_t shown = generation;
  std::string options = "xino=auto,lowerdir=";
  for (const std::string& path : paths) {
    Descriptor layer(::open(path.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!layer.is_open()) {
      if (!std::ranges::contains(roots, path) || (errno != ENOENT && errno != EIO)) return errno;
      shown = 0;
      continue;
    }
    opened.push_back(std::move(layer));
    options += (opened.size() > 1 ? ":" : "") + descriptor_path(opened.back().get());
  }
  if (selinux_label_of(tree) == container_label)
    options += ",context=" + std::string(container_label);
  const std::string source = source_prefix_of(tree) + std::to_string(shown);
  return ::mount(source.c_str(), tree.c_str(), "overlay", flags, options.c_str()) == 0 ? 0 : errno;
}

bool TreeLayers::is_outdated_in(std::string_view mount_table, const std::string& tree) const {
  const std::string prefix = source_prefix_of(tree);
  return mount_table.contains(prefix) &&
         !mount_table.contains(fmt::format("{}{} ", prefix, generation));
}

std::string own_mount_table() {
  auto table = read_file("/proc/self/mountinfo", 64 * limits::MiB);
  return table ? *std::move(table) : std::string();
}

std::optional<std::uint64_t> overlay_generation(std::string_view mount_table, dev_t device,
                                                const std::string& tree) {
  const std::size_t begin =
      mount_table.find(fmt::format(" {}:{} / ", major(device), minor(device)));
  if (begin == std::string_view::npos) return std::nullopt;
  const std::string_view line = mount_table.substr(begin, mount_table.find('\n', begin) - begin);
  const std::string source = " - overlay " + source_prefix_of(tree);
  const std::size_t found = line.find(source);
  if (found == std::string_view::npos) return std::nullopt;
  std::uint64_t generation = 0;
  std::from_chars(line.data() + found + source.size(), line.data() + line.size(), generation);
  return generation;
}

}  // namespace waggle::mirror
