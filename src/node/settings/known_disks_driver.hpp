// The file data_dir/known-disks, and looks at the paths of disks. Every call blocks.
#pragma once

#include "node/settings/known_disk.hpp"

#include <mutex>
#include <optional>
#include <string>

namespace waggle::node {

/// Absolute and normal, with the links resolved as far as it exists.
[[nodiscard]] std::string resolved_path(const std::string& path);

/// The mount point in /etc/fstab below which `directory` lies, if nothing is mounted there.
[[nodiscard]] std::optional<std::string> missing_mount_of(const std::string& directory);

/// Thread-safe.
class KnownDisks {
 public:
  explicit KnownDisks(const std::string& data_dir);

  [[nodiscard]] const std::string& data_dir() const { return data_dir_; }
  [[nodiscard]] KnownDiskMap all() const;
  [[nodiscard]] std::optional<KnownDisk> find(const std::string& path) const;
  /// Saves a change, if the data directory can be written. @param disk  nullopt forgets it
  void set(const std::string& path, const std::optional<KnownDisk>& disk);

  /// Of the nearest directory that exists.
  [[nodiscard]] DiskSite site_of(const std::string& path) const;
  /// The data directory of another node that lists this disk; empty if there is none.
  /// @param marker  the text of the disk's
  [[nodiscard]] std::string other_owner_of(const std::string& path,
                                           const std::string& marker) const;
  /// The text of the marker on this node's disks.
  [[nodiscard]] std::string marker() const { return data_dir_ + "\n" + id_ + "\n"; }
  /// Reads or creates data_dir/store-id. Call it before any other thread uses the object.
  void load_id();
  /// True if the disk has blobs that were stored with another data directory. Only that knows who
  /// may read them.
  [[nodiscard]] bool has_foreign_blobs(const std::string& path, const std::string& marker) const;

 private:
  std::string data_dir_;
  std::string id_;
  std::mutex file_mutex_;
  mutable std::mutex mutex_;  // guards the next; not held while the file is written
  KnownDiskMap disks_;
};

}  // namespace waggle::node
