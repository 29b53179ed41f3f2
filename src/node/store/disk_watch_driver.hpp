// Probes one disk on threads of its own, and reports its state.
#pragma once

#include "node/core/disk_health.hpp"
#include "node/store/probed_disk_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <future>
#include <memory>

namespace waggle::node {

/// All calls and the callbacks on the executor's thread.
class DiskWatch {
 public:
  struct Callbacks {
    std::function<void(const DiskStatus&)> changed;
    std::function<void()> measured;  ///< right after each measurement
    /// The disk is readable again and has this. Empty: its blobs are never dropped.
    std::function<void(cache::Recovered)> found;
  };

  /// @param files, known  must outlive the object
  DiskWatch(const boost::asio::any_io_executor& executor, cache::StoreDriver& files,
            KnownDisks& known, bool is_listed);
  /// Waits for running probes.
  ~DiskWatch();
  DiskWatch(const DiskWatch&) = delete;
  DiskWatch& operator=(const DiskWatch&) = delete;

  /// Starts ProbedDisk::open(). Not for the data directory, which is open already.
  void begin_open();
  /// Waits for it as long as the disk answers.
  [[nodiscard]] DiskProbeResult end_open();

  void start(Callbacks callbacks);
  /// The one that was last reported, or that it has opened with.
  [[nodiscard]] const DiskStatus& status() const { return reported_; }
  /// As of the last probe.
  [[nodiscard]] const DiskSize& size() const { return size_; }

 private:
  void tick();
  void drain();
  void handle(DiskHealth::Probe probe, DiskProbeResult result);

  ProbedDisk disk_;
  const WatchedFileOps& ops_;
  DiskSize size_;
  std::uint64_t sync_count_ = 0;
  std::optional<std::uint64_t> written_bytes_;  ///< of the device, while a probe is late
  DiskHealth health_;
  DiskStatus reported_;
  std::future<DiskProbeResult> opened_;
  bool is_in_catalog_ = true;
  std::optional<cache::Recovered> found_;  ///< until the disk is readable
  Callbacks callbacks_;
  boost::asio::steady_timer timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  boost::asio::thread_pool threads_{2};
};

}  // namespace waggle::node
