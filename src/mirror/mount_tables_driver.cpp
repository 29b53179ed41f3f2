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

/// Empty if it cannot be read, as after the process has ended.
std::string mount_table_of(int process) {
  auto table = read_file("/proc/" + std::to_string(process) + "/mountinfo", 64 * limits::MiB);
  return table ? *std::move(table) : std::string();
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

MountUsers find_mount_users(MountUsers likely) {
  std::set<std::string> sought;
  for (auto& [id, process] : likely) {
    if (process && mount_table_of(*process).find(id) != std::string::npos) continue;
    process.reset();
    sought.insert(id);
  }
  std::set<std::string> views;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end;
       !error && entry != end && !sought.empty(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    int process = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), process).ec != std::errc())
      continue;
    const std::string view = mount_view_of(entry->path());
    if (views.contains(view)) continue;
    const std::string table = mount_table_of(process);
    std::erase_if(sought, [&](const std::string& id) {
      if (table.find(id) != std::string::npos) likely[id] = process;
      return likely[id].has_value();
    });
    if (!table.empty() && !view.empty()) views.insert(view);
  }
  return likely;
}

}  // namespace waggle::mirror
