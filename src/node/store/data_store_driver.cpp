// Opens the store and measures its file system.
#include "node/store/data_store_driver.hpp"

#include "node/error.hpp"
#include "node/settings/settings_driver.hpp"

#include <string>
#include <utility>

namespace waggle::node {

DataStore::DataStore(const ConfigResult& config) {
  const std::string& data_dir = config.config.node.data_dir;
  auto files = cache::StoreDriver::open(data_dir);
  if (!files)
    fail_key(config, "node.data_dir", "cannot use " + data_dir + ": " + files.error().message());
  files_ = *std::move(files);
  const auto disk = files_->disk_stats();
  if (!disk) {
    throw StartError(1, "cannot read the size of the file system of " + data_dir + ": " +
                            disk.error().message());
  }
  total_bytes_ = disk->total_bytes;
  free_bytes_ = disk->free_bytes;
}

bool DataStore::measure_free_space() {
  const auto disk = files_->disk_stats();
  if (disk) free_bytes_ = disk->free_bytes;
  return disk.has_value();
}

}  // namespace waggle::node
