// Puts requests for segments under the concurrency limit and the permits that blobs have at the
// same origin. The node implements it. Everything runs on the node's one thread.
#pragma once

#include "base/digest.hpp"
#include "content/origin_pace.hpp"
#include "http/client/upstream_driver.hpp"

#include <memory>
#include <string>

namespace waggle::content {

class OriginControl {
 public:
  virtual ~OriginControl() = default;

  /// @param bytes  what the reader has still to fetch
  [[nodiscard]] virtual OriginAdvice advise(const std::string& origin, std::uint64_t bytes) = 0;
  /// A container waits for a short range, so prefetches may have to pause. With `took`, the range
  /// has arrived after that time.
  virtual void container_misses(bool uses_origin, std::optional<Duration> took) = 0;
  /// The result's start() waits for its turn.
  [[nodiscard]] virtual std::unique_ptr<mirror::UpstreamRequest> govern(
      SegmentRequest purpose, std::unique_ptr<mirror::UpstreamRequest> request) = 0;
};

}  // namespace waggle::content
