// Exponential backoff for retry loops. It reads no clock: the caller does the waiting.
#pragma once

#include "base/time.hpp"

#include <limits>

namespace waggle {

struct BackoffPolicy {
  Duration delay_min;  ///< before the first retry
  Duration delay_max = Duration::max();
  unsigned retries_max = std::numeric_limits<unsigned>::max();
  int growth = 2;  ///< each delay is this many times the one before
};

class Backoff {
 public:
  /// @pre  policy.delay_min <= policy.delay_max
  explicit Backoff(const BackoffPolicy& policy) : policy_(policy), delay_(policy.delay_min) {}

  /// Counts a retry and returns the delay before it. May be called beyond retries_max.
  Duration next_delay() {
    const Duration delay = delay_;
    delay_ =
        delay > policy_.delay_max / policy_.growth ? policy_.delay_max : policy_.growth * delay;
    ++retry_count_;
    return delay;
  }
  void reset() { *this = Backoff(policy_); }

  [[nodiscard]] unsigned retry_count() const { return retry_count_; }
  [[nodiscard]] bool is_exhausted() const { return retry_count_ >= policy_.retries_max; }

 private:
  BackoffPolicy policy_;
  Duration delay_;
  unsigned retry_count_ = 0;
};

}  // namespace waggle
