// The blob store in node.data_dir, with the size and the free space of its file system.
#pragma once

#include "cache/io/store_driver.hpp"

#include <cstdint>
#include <memory>

namespace waggle::node {

struct ConfigResult;

class DataStore {
 public:
  /// Opens and locks the data directory. Throws StartError.
  explicit DataStore(const ConfigResult& config);

  [[nodiscard]] cache::StoreDriver& files() { return *files_; }
  /// As measured at start-up.
  [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }
  /// As measured at start-up or by the last successful measure_free_space().
  [[nodiscard]] std::uint64_t free_bytes() const { return free_bytes_; }
  /// Returns false if the file system cannot be queried.
  [[nodiscard]] bool measure_free_space();

 private:
  std::unique_ptr<cache::StoreDriver> files_;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t free_bytes_ = 0;
};

}  // namespace waggle::node
