// A tree stops hashing when waggled stops.
#include "control/snapshots/volume_folders_driver.hpp"

#include <filesystem>

namespace waggle::node {

VolumeFolders::VolumeFolders(const std::string& data_dir)
    : store_(data_dir),
      directory_((std::filesystem::absolute(data_dir) / "volumes").lexically_normal().string()) {}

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

VolumeTree VolumeFolders::open_tree(const std::string& id, const Volume& volume) const {
  return {store_, tree_of(id), volume.snapshots, volume.record, sole_reader_of(volume), [this] {
            return is_stopping_.load();
          }};
}

}  // namespace waggle::node
