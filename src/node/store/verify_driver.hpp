// Reads complete blobs again and compares their digests: `waggle verify` at once, and the scrub,
// which takes a period for one pass.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"
#include "node/blobs/payload_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <set>
#include <vector>

namespace waggle::node {

/// One pass at a time, one blob at a time, on a worker at the pace that is asked for. All calls on
/// the executor's thread.
class VerifyDriver {
 public:
  struct Blob {
    Digest digest;
    std::uint64_t size = 0;
  };
  struct Callbacks {
    std::function<std::vector<Blob>()> blobs;  ///< complete ones of the own store
    /// Null when the blob is gone or was found damaged.
    std::function<boost::asio::awaitable<cache::BlobHandle>(const Digest&)> open;
    /// Its bytes are not its digest's: to be withdrawn, deleted and counted.
    std::function<void(const Digest&, const cache::BlobFile&)> rotten;
    std::function<bool(const Digest&)> is_stored;  ///< the own store's catalog lists it
    /// Optional. Verifies the copied files of the mounts that have this manifest. Returns the blobs
    /// of damaged ones.
    std::function<boost::asio::awaitable<std::set<Digest>>(const Digest&)> check_copies{};
  };
  /// @param payload  outlives the object
  VerifyDriver(boost::asio::any_io_executor executor, PayloadDriver& payload, Callbacks callbacks);
  ~VerifyDriver();

  /// Checks these, or all when there are none named. @param period  for the whole pass; 0: as fast
  /// as the disk. False while a pass at full speed runs; a scrub gives way.
  bool start(std::vector<Blob> blobs, Duration period);
  /// Of the pass under way, or of the last one.
  [[nodiscard]] ops::VerifyInfo info() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle::node
