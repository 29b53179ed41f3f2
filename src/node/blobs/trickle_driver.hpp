// Keeps a client from timing out while `transfer.early_bytes: own` withholds chunks of other nodes.
#pragma once

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "cache/io/store_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "node/blobs/payload_driver.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace waggle::node {

/// Fetches a small sample at the client's position from upstream. If the withheld bytes equal it,
/// they are released a few at a time. The client is served from the download's file, so the blob's
/// proof covers them too. Gives up for good if upstream fails or disagrees.
class Trickle {
 public:
  /// One sample lasts for 256 intervals.
  static constexpr std::uint64_t sample_bytes = 4096, step_bytes = 16;
  /// The bytes in [begin, end) may be served. The callee may destroy the Trickle.
  using Release = std::function<void(std::uint64_t begin, std::uint64_t end)>;

  /// @param payload, metrics  must outlive the object
  Trickle(const boost::asio::any_io_executor& executor, PayloadDriver& payload,
          ops::Metrics& metrics, content::BlobRef blob, Duration interval);
  ~Trickle() { *alive_ = false; }
  Trickle(const Trickle&) = delete;
  Trickle& operator=(const Trickle&) = delete;

  /// The client waits at `offset`, and `file` has withheld bytes up to `end`. Calls `release` after
  /// the interval. Does nothing while an earlier call is pending.
  void request(cache::PartialHandle file, std::uint64_t offset, std::uint64_t end, Release release);

 private:
  void fetch_sample(std::uint64_t end);
  void compare_sample();
  void release_step();

  PayloadDriver& payload_;
  ops::Metrics& metrics_;
  content::BlobRef blob_;
  Duration interval_;
  boost::asio::steady_timer timer_;
  cache::PartialHandle file_;
  std::uint64_t offset_ = 0;
  Release release_;  ///< set while a request is pending, and after giving up
  std::uint64_t sample_begin_ = 0;
  std::string sample_;
  std::unique_ptr<content::BlobReader> upstream_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
