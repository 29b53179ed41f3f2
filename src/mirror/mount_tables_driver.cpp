// A table names the source directory of each bind mount, and that path has the volume's id.
#include "mirror/mount_tables_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <charconv>
#include <filesystem>
#include <set>
#include <system_error>

namespace waggle::mirror {
namespace {

/// nullopt if the table cannot be read, as after the process has ended.
std::optional<bool> has_mount_of(int process, const std::string& volume_id) {
  const auto table = read_file("/proc/" + std::to_string(process) + "/mountinfo", 64 * limits::MiB);
  if (!table) return std::nullopt;
  return table->find(volume_id) != std::string::npos;
}

/// Equal for processes with the same table. Empty if the caller may not inspect the process.
std::string mount_view_of(const std::filesystem::path& process) {
  std::error_code error;
  const std::string space = std::filesystem::read_symlink(process / "ns/mnt", error).string();
  if (error) return {};
  const std::string root = std::filesystem::read_symlink(process / "root", error).string();
  return error ? std::string() : space + root;
}

}  // namespace

std::optional<int> find_process_with_mount(const std::string& volume_id,
                                           std::optional<int> likely) {
  if (likely && has_mount_of(*likely, volume_id).value_or(false)) return likely;
  std::set<std::string> views;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    int process = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), process).ec != std::errc())
      continue;
    const std::string view = mount_view_of(entry->path());
    if (views.contains(view)) continue;
    const auto has_mount = has_mount_of(process, volume_id);
    if (has_mount.value_or(false)) return process;
    if (has_mount.has_value() && !view.empty()) views.insert(view);
  }
  return std::nullopt;
}

}  // namespace waggle::mirror
