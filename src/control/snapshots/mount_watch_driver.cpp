// A sandbox may hide the boot id and whole directories, so each answer has a case for "unknown".
#include "control/snapshots/mount_watch_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "trees/tree_layers_driver.hpp"

#include <sys/stat.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>

namespace waggle::node {
namespace {

/// In the kernel's format; empty if unknown. The unit hides /proc/sys, and passes systemd's %b,
/// which has no dashes.
std::string current_boot_id() {
  constexpr std::size_t digit_count = 32;
  if (const auto id = read_file("/proc/sys/kernel/random/boot_id", 64)) return *id;
  const char* const passed = std::getenv("BOOT_ID");
  std::string id = passed != nullptr ? passed : "";
  if (id.size() != digit_count) return {};
  for (const std::size_t at : {8U, 13U, 18U, 23U}) id.insert(at, 1, '-');
  return id + "\n";
}

}  // namespace

void note_boot(MountRecord& record) {
  record.boot_id = current_boot_id();
  timespec uptime{};
  ::clock_gettime(CLOCK_BOOTTIME, &uptime);
  record.uptime_seconds = static_cast<std::uint64_t>(uptime.tv_sec);
}

bool has_rebooted_since(const MountRecord& record) {
  MountRecord now;
  note_boot(now);
  if (!now.boot_id.empty() && !record.boot_id.empty()) return now.boot_id != record.boot_id;
  return now.uptime_seconds < record.uptime_seconds;
}

MountWatch::MountWatch() : mount_table_(mirror::own_mount_table()) {}

MountSighting MountWatch::look_at(const std::string& directory, const std::string& tree,
                                  const std::string& id) const {
  MountSighting sighting;
  struct stat shown {};
  if (::stat(std::filesystem::path(directory).parent_path().c_str(), &shown) == 0)
    sighting.parent_inode = shown.st_ino;
  struct stat wanted {};
  const bool has_tree = ::stat(tree.c_str(), &wanted) == 0;
  const bool exists = ::stat(directory.c_str(), &shown) == 0;
  if (!exists && errno != ENOENT && errno != ENOTDIR) return sighting;
  const bool is_tree = has_tree && shown.st_dev == wanted.st_dev && shown.st_ino == wanted.st_ino;
  if (exists && (is_tree || mirror::overlay_generation(mount_table_, shown.st_dev, tree))) {
    sighting.state = MountSighting::State::shown;
  } else if (mount_table_.find(id) != std::string::npos) {
    sighting.state = MountSighting::State::elsewhere;
  } else if (!mount_table_.empty()) {
    sighting.state = MountSighting::State::absent;
  }
  return sighting;
}

}  // namespace waggle::node
