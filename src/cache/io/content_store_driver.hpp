// containerd's content store as a second, read-only store: what lies in its blobs/sha256 is
// complete and verified, for containerd renames a blob there only then. Scanned and watched with
// inotify.
#pragma once

#include "base/digest.hpp"
#include "base/error.hpp"
#include "cache/io/store_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::cache {

/// Tells what comes and goes. It may appear late, be wiped, or vanish for good: then everything in
/// it is lost, and it is looked for again every look_interval. A queue of events that overflowed is
/// answered by another scan. A file that is written to or replaced is lost, and found again if it
/// has its digest. Of other files only names and sizes are read until a blob is opened. Contract:
/// all calls and callbacks on the executor's one thread; `workers` do the scans.
class ContentStoreDriver {
 public:
  static constexpr Duration look_interval = std::chrono::seconds(5);

  struct Callbacks {
    std::function<void(const Digest&, std::uint64_t size)> found;
    std::function<void(const Digest&)> lost;
    /// The directory came (empty text), or why it cannot be used; said once each time.
    std::function<void(const std::string& problem)> state;
  };

  /// @param root  "/var/lib/containerd/io.containerd.content.v1.content"
  ContentStoreDriver(boost::asio::any_io_executor executor, boost::asio::any_io_executor workers,
                     std::string root, Callbacks callbacks);
  ~ContentStoreDriver();
  ContentStoreDriver(const ContentStoreDriver&) = delete;
  ContentStoreDriver& operator=(const ContentStoreDriver&) = delete;

  void start();

  /// `root`, or if this process may not enter that, the bind mount of it that
  /// waggled-containerd.service keeps. Thread-safe.
  [[nodiscard]] static std::string reachable_path(const std::string& root);

  /// Thread-safe. Errors: not_found, denied, io.
  [[nodiscard]] static Result<BlobHandle> open_blob(const std::string& root, const Digest& digest);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle::cache
