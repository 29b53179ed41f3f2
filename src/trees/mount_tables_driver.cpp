// A table names the source directory of each bind mount, and that path has the volume's id.
#include "trees/mount_tables_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <charconv>
#include <filesystem>
#include <functional>
#include <set>
#include <system_error>

#include <sys/stat.h>
#include <unistd.h>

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

/// True for a process of this user with other mounts, which the user may not inspect. Another group
/// id is enough for that.
bool is_closed_job(int process, const std::filesystem::path& path) {
  struct stat status {};
  if (::geteuid() == 0 || ::stat(path.c_str(), &status) != 0 || status.st_uid != ::geteuid() ||
      !mount_view_of(path).empty())
    return false;
  const std::string table = mount_table_of(process);
  return !table.empty() && table != mount_table_of(::getpid());
}

/// @param visit  gets each process that /proc shows, and its directory there; false ends the walk
void visit_processes(const std::function<bool(int, const std::filesystem::path&)>& visit) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    int process = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), process).ec == std::errc() &&
        !visit(process, entry->path()))
      return;
  }
}

}  // namespace

bool sees_all_processes() { return ::getpid() != 1 && ::access("/proc/1/mountinfo", R_OK) == 0; }

MountUsers find_mount_users(MountUsers likely) {
  std::set<std::string> sought;
  for (auto& [id, process] : likely) {
    if (process && mount_table_of(*process).find(id) != std::string::npos) continue;
    process.reset();
    sought.insert(id);
  }
  if (sought.empty()) return likely;
  std::set<std::string> views;
  visit_processes([&](int process, const std::filesystem::path& path) {
    const std::string view = mount_view_of(path);
    if (views.contains(view)) return true;
    const std::string table = mount_table_of(process);
    std::erase_if(sought, [&](const std::string& id) {
      if (table.find(id) != std::string::npos) likely[id] = process;
      return likely[id].has_value();
    });
    if (!table.empty() && !view.empty()) views.insert(view);
    return !sought.empty();
  });
  return likely;
}

std::optional<int> find_link_user(const std::string& directory, const std::string& tree) {
  std::optional<int> user;
  visit_processes([&](int process, const std::filesystem::path& path) {
    std::error_code error;
    const auto target = std::filesystem::read_symlink(path.string() + "/root" + directory, error);
    if (error ? is_closed_job(process, path) : target == tree) user = process;
    return !user;
  });
  return user;
}

}  // namespace waggle::mirror
