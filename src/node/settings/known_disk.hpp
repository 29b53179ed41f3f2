// What a node remembers of an entry of cache.disks, and whether its path still leads to a disk.
// Sans-IO. Format: docs/internals/cache-format.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::node {

/// The file system that a path leads to, in terms that outlast a reboot.
struct DiskSite {
  std::size_t mount_depth = 0;  ///< the parts of its mount point's path; 0 for the root
  bool is_apart = false;        ///< it is not the data directory's
  bool operator==(const DiskSite&) const = default;
};

struct KnownDisk {
  bool is_listed = true;
  DiskSite site{};
  std::uint64_t total_bytes = 0;
  bool operator==(const KnownDisk&) const = default;
};
using KnownDiskMap = std::map<std::string, KnownDisk>;  ///< by path

[[nodiscard]] std::string encode_known_disks(const KnownDiskMap& disks);
/// Passes over lines that it does not understand.
[[nodiscard]] KnownDiskMap decode_known_disks(std::string_view text);

/// What lies at an entry's path.
struct DiskSighting {
  DiskSite site{};  ///< of the nearest directory that exists
  bool exists = true;
  std::optional<std::string> marker{};     ///< its text
  std::optional<std::string> unmounted{};  ///< a mount point above it that /etc/fstab has in vain
};

/// Why the path does not lead to its disk; empty if it may be used. An empty marker is the
/// operator's word that it does.
[[nodiscard]] std::string why_missing(const std::optional<KnownDisk>& known,
                                      const DiskSighting& found);

}  // namespace waggle::node
