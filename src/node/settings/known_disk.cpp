// When a disk is not mounted, its path leads to a file system that is mounted further up. In a
// container every entry is a mount point, and that file system is then the data directory's.
#include "node/settings/known_disk.hpp"

#include <fmt/format.h>

#include <sstream>

namespace waggle::node {

std::string encode_known_disks(const KnownDiskMap& disks) {
  std::string text;
  for (const auto& [path, disk] : disks)
    text += fmt::format("1 {:d} {} {:d} {} {}\n", disk.is_listed, disk.site.mount_depth,
                        disk.site.is_apart, disk.total_bytes, path);
  return text;
}

KnownDiskMap decode_known_disks(std::string_view text) {
  KnownDiskMap disks;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    int version = 0;
    KnownDisk disk;
    std::string path;
    fields >> version >> disk.is_listed >> disk.site.mount_depth >> disk.site.is_apart >>
        disk.total_bytes >> std::ws;
    if (std::getline(fields, path) && version == 1 && path.starts_with('/')) disks[path] = disk;
  }
  return disks;
}

std::string why_missing(const std::optional<KnownDisk>& known, const DiskSighting& found) {
  if (found.marker == "") return {};
  if (found.unmounted) return *found.unmounted + " is in /etc/fstab but not mounted";
  if (!known) return {};
  if (found.site.mount_depth < known->site.mount_depth ||
      (!found.marker && known->site.is_apart && !found.site.is_apart))
    return "its disk is not mounted";
  const bool is_on_own_disk = found.site.is_apart && found.site.mount_depth > 0;
  return found.exists || is_on_own_disk ? "" : "the directory is gone";
}

}  // namespace waggle::node
