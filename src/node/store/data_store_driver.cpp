// Opens the store and measures its file system.
#include "node/store/data_store_driver.hpp"

#include "node/settings/settings_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"

#include <array>
#include <filesystem>
#include <string>
#include <utility>

#include <mntent.h>
#include <sys/stat.h>

namespace waggle::node {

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

DataStore::DataStore(const boost::asio::any_io_executor& executor, const ConfigResult& config)
    : writer_(executor) {
  const std::string& data_dir = config.config.node.data_dir;
  auto files = cache::StoreDriver::open(data_dir, watched_file_ops());
  if (!files)
    fail_key(config, "node.data_dir", "cannot use " + data_dir + ": " + files.error().message());
  files_ = *std::move(files);
  const auto disk = files_->disk_stats();
  if (!disk) {
    throw StartError(1, "cannot read the size of the file system of " + data_dir + ": " +
                            disk.error().message());
  }
  total_bytes_ = disk->total_bytes;
  watch_ = std::make_unique<DiskWatch>(executor, *files_, disk->free_bytes);
  if (const auto point = missing_mount_of(data_dir)) {
    logger(LogModule::cache)
        .error(
            "{} is in /etc/fstab but not mounted, so {} lies on another disk; run `waggle doctor`",
            *point, data_dir);
  }
}

}  // namespace waggle::node
