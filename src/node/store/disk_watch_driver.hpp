// Probes the disk of the data directory on threads of its own, and reports its state.
#pragma once

#include "cache/io/store_driver.hpp"
#include "node/core/disk_health.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <memory>

namespace waggle::node {

/// The system's file operations for the data directory. They count completed syncs, and the main
/// thread leaves it to another to close a deleted file, which writes to the disk.
[[nodiscard]] cache::FileOps& watched_file_ops();

/// All calls and the callback on the executor's thread.
class DiskWatch {
 public:
  /// @param store  must outlive the object  @param free_bytes  until the first probe
  DiskWatch(const boost::asio::any_io_executor& executor, cache::StoreDriver& store,
            std::uint64_t free_bytes);
  /// Waits for running probes.
  ~DiskWatch();
  DiskWatch(const DiskWatch&) = delete;
  DiskWatch& operator=(const DiskWatch&) = delete;

  void start(std::function<void(const DiskStatus&)> on_change);
  /// Is told the free bytes right after each measurement.
  void on_measured(std::function<void(std::uint64_t)> callback) {
    on_measured_ = std::move(callback);
  }
  /// As of the last probe.
  [[nodiscard]] std::uint64_t free_bytes() const { return free_bytes_; }

 private:
  void tick();
  void drain();

  cache::StoreDriver& store_;
  std::uint64_t free_bytes_;
  std::uint64_t sync_count_ = 0;
  DiskHealth health_;
  DiskStatus reported_;
  std::function<void(const DiskStatus&)> on_change_;
  std::function<void(std::uint64_t)> on_measured_;
  boost::asio::steady_timer timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  boost::asio::thread_pool threads_{2};
};

}  // namespace waggle::node
