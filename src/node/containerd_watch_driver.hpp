// Follows containerd on this machine: shares the blobs of its content store with the cluster.
#pragma once

#include "base/digest.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>

namespace waggle::cache {
class ContentStoreDriver;
}  // namespace waggle::cache

namespace waggle::node {

class ContentPath;
class CoreLoop;
struct Config;

/// All calls on the executor's thread.
class ContainerdWatch {
 public:
  /// Starts at once. @param core, store, content  must outlive the object
  ContainerdWatch(const boost::asio::any_io_executor& executor, const Config& config,
                  CoreLoop& core, ContentPath& content);
  ~ContainerdWatch();

 private:
  void watch_content_store(const boost::asio::any_io_executor& executor, const Config& config);
  void blob_found(const Digest& digest, std::uint64_t size);
  void add_blob(const Digest& digest, std::uint64_t size, std::optional<std::uint64_t> proven);
  /// Computes the midstate lists of `unlisted_`, one at a time.
  void list_next();
  void blob_lost(const Digest& digest);

  CoreLoop& core_;
  ContentPath& content_;
  std::map<Digest, std::uint64_t> found_;  ///< with their sizes; a worker reads their sidecars
  std::deque<Digest> unlisted_;            ///< the first is being looked at
  std::unique_ptr<cache::ContentStoreDriver> content_store_;
};

}  // namespace waggle::node
