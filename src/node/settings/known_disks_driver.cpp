// File systems are told apart by their device numbers.
#include "node/settings/known_disks_driver.hpp"

#include "base/bytes.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "config/disk_entries.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>

#include <mntent.h>
#include <sodium.h>
#include <sys/stat.h>

namespace waggle::node {
namespace {

constexpr const char* known_disks_name = "/known-disks";

std::optional<dev_t> device_of(const std::filesystem::path& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 ? std::optional(status.st_dev) : std::nullopt;
}

}  // namespace

std::string resolved_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path full = std::filesystem::absolute(path, error);
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(full, error);
  return normal_path(error ? full : resolved);
}

// Not by the table of mounts: systemd's ReadWritePaths= binds the empty directory onto itself.
std::optional<std::string> missing_mount_of(const std::string& directory) {
  std::error_code ignored;
  const std::string path = std::filesystem::weakly_canonical(directory, ignored).string() + "/";
  const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent("/etc/fstab", "re"), ::endmntent);
  mntent entry{};
  std::array<char, 4096> line{};
  while (table && ::getmntent_r(table.get(), &entry, line.data(), line.size()) != nullptr) {
    const std::filesystem::path point = std::filesystem::weakly_canonical(entry.mnt_dir, ignored);
    if (!path.starts_with(point.string() + "/") || ::hasmntopt(&entry, "bind") != nullptr ||
        ::hasmntopt(&entry, "rbind") != nullptr)
      continue;
    struct stat own {};
    struct stat parent {};
    if (::stat(point.c_str(), &own) == 0 && ::stat(point.parent_path().c_str(), &parent) == 0 &&
        own.st_dev == parent.st_dev)
      return point.string();
  }
  return std::nullopt;
}

KnownDisks::KnownDisks(const std::string& data_dir) : data_dir_(resolved_path(data_dir)) {
  if (const auto text = read_file(data_dir_ + known_disks_name, limits::MiB, PipeTimeouts{}))
    disks_ = decode_known_disks(*text);
}

void KnownDisks::load_id() {
  const std::string path = data_dir_ + "/store-id";
  if (const auto text = read_file(path, limits::KiB, PipeTimeouts{}))
    id_ = text->substr(0, text->find('\n'));
  if (!id_.empty()) return;
  std::array<std::byte, 16> random{};
  randombytes_buf(random.data(), random.size());
  id_ = to_hex(random);
  static_cast<void>(write_file_atomically(path, id_ + "\n", 0644));
}

bool KnownDisks::has_foreign_blobs(const std::string& path, const std::string& marker) const {
  if (marker.empty() ? find(path).has_value() : marker.ends_with("\n" + id_ + "\n")) return false;
  return std::ranges::any_of(std::array{"/blobs/sha256", "/blobs/sha512", "/partial"},
                             [&path](const char* folder) {
                               std::error_code error;
                               return !std::filesystem::is_empty(path + folder, error) && !error;
                             });
}

KnownDiskMap KnownDisks::all() const {
  const std::scoped_lock lock(mutex_);
  return disks_;
}

std::optional<KnownDisk> KnownDisks::find(const std::string& path) const {
  const std::scoped_lock lock(mutex_);
  const auto found = disks_.find(path);
  return found == disks_.end() ? std::nullopt : std::optional(found->second);
}

void KnownDisks::set(const std::string& path, const std::optional<KnownDisk>& disk) {
  if (find(path) == disk) return;
  {
    const std::scoped_lock lock(mutex_);
    disks_.erase(path);
    if (disk) disks_.emplace(path, *disk);
  }
  const std::scoped_lock lock(file_mutex_);
  static_cast<void>(
      write_file_atomically(data_dir_ + known_disks_name, encode_known_disks(all()), 0644));
}

DiskSite KnownDisks::site_of(const std::string& path) const {
  std::filesystem::path point = resolved_path(path);
  while (point.has_relative_path() && !device_of(point)) point = point.parent_path();
  const auto device = device_of(point);
  while (point.has_relative_path() && device_of(point.parent_path()) == device)
    point = point.parent_path();
  return {static_cast<std::size_t>(std::ranges::distance(point.relative_path())),
          device != device_of(data_dir_)};
}

std::string KnownDisks::other_owner_of(const std::string& path, const std::string& marker) const {
  std::error_code error;
  if (std::filesystem::exists(path + "/identity", error)) return path;
  const std::string owner = marker.substr(0, marker.find('\n'));
  if (!owner.starts_with('/') || std::filesystem::equivalent(owner, data_dir_, error)) return {};
  const bool is_listed = std::ranges::any_of(KnownDisks(owner).all(), [&](const auto& disk) {
    return disk.second.is_listed && std::filesystem::equivalent(disk.first, path, error);
  });
  return is_listed ? owner : "";
}

}  // namespace waggle::node
