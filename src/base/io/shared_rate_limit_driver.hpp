// A RateLimit that several threads use.
#pragma once

#include "base/rate_limit.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>

namespace waggle {

/// See RateLimit. All calls on any thread.
class SharedRateLimit {
 public:
  void set(std::uint64_t bytes_per_second) {
    const std::lock_guard lock(mutex_);
    limit_.set(bytes_per_second);
    deferred_until_ = {};
  }
  [[nodiscard]] TimePoint spend(TimePoint now, std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    return std::max(limit_.spend(now, bytes), deferred_until_);
  }
  [[nodiscard]] std::size_t step() const {
    const std::lock_guard lock(mutex_);
    return limit_.step();
  }
  /// No further turn begins before `until`, because other traffic has used the same budget.
  void defer(TimePoint until) {
    const std::lock_guard lock(mutex_);
    deferred_until_ = until;
  }

 private:
  mutable std::mutex mutex_;
  RateLimit limit_;
  TimePoint deferred_until_{};
};

/// transfer.max_upload and transfer.max_download. Only the node's thread uses `download`.
struct TransferLimits {
  std::shared_ptr<SharedRateLimit> upload;
  std::shared_ptr<RateLimit> download;
};

}  // namespace waggle
