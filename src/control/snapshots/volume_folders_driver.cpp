// A tree stops hashing when waggled stops.
#include "control/snapshots/volume_folders_driver.hpp"

#include "base/text.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace waggle::node {

VolumeFolders::VolumeFolders(const cache::DiskSet& disks)
    : disks_(disks), directory_(volumes_directory_of(disks, cache::home_disk)) {}

VolumeFolders::~VolumeFolders() {
  is_stopping_ = true;
  for (const auto& pool : pools_) {
    if (!pool) continue;
    pool->stop();
    pool->join();
  }
}

boost::asio::any_io_executor VolumeFolders::threads(Pool pool) {
  auto& started = pools_.at(static_cast<std::size_t>(pool));
  if (!started) started = std::make_unique<boost::asio::thread_pool>(threads_per_pool);
  return started->get_executor();
}

boost::asio::any_io_executor VolumeFolders::ordered() {
  if (!ordered_) ordered_ = strand_of(threads(Pool::records));
  return ordered_;
}

bool VolumeFolders::set_folder_mode(const std::string& id, mode_t mode) const {
  for (cache::DiskId disk = 1; disk < disks_.count(); ++disk) {
    const std::string folder = volumes_directory_of(disks_, disk) + "/" + id;
    struct stat status {};
    if (disks_.access(disk) == cache::DiskSet::Access::write &&
        ::stat(folder.c_str(), &status) == 0 && (status.st_mode & ACCESSPERMS) != mode)
      static_cast<void>(write_on(disks_, disk, [folder, mode] {
        ::chmod(folder.c_str(), mode);
        return TreeLayer::Outcome();
      }));
  }
  return ::chmod(folder_of(id).c_str(), mode) == 0;
}

void VolumeFolders::remove_ended_layers(const cache::DiskSet& disks, cache::DiskId disk) {
  const std::filesystem::path home = volumes_directory_of(disks, cache::home_disk);
  std::error_code error;
  for (std::filesystem::directory_iterator folder(volumes_directory_of(disks, disk), error), end;
       !error && folder != end; folder.increment(error)) {
    const std::string id = folder->path().filename();
    if (mirror::is_lower_hex(id, 2 * id_bytes) && ::access((home / id).c_str(), F_OK) != 0 &&
        errno == ENOENT)
      TreeLayer::remove(folder->path());
  }
}

VolumeTree VolumeFolders::open_tree(const std::string& id, const Volume& volume) const {
  return {disks_, id, volume.snapshots, volume.record, sole_reader_of(volume), [this] {
            return is_stopping_.load();
          }};
}

}  // namespace waggle::node
