// Bytes per second that several movers share, turn by turn: transfer.max_upload and max_download.
#pragma once

#include "base/time.hpp"
#include "base/token_bucket.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace waggle {

/// Who has moved bytes says so and is told when it may go on; so turns come in the order of the
/// calls, and each mover is ahead by one step at most. O(1), no clock.
class RateLimit {
 public:
  /// @param bytes_per_second  0: no limit
  explicit RateLimit(std::uint64_t bytes_per_second = 0) { set(bytes_per_second); }

  /// From the next call of spend() on. Turns that were given out stay as they are.
  void set(std::uint64_t bytes_per_second) {
    rate_ = bytes_per_second;
    const auto rate = static_cast<double>(rate_);
    earned_ = TokenBucket(rate, rate * rest_seconds);
  }
  /// Counts what was moved at `now`. @return when the mover's next bytes may move
  [[nodiscard]] TimePoint spend(TimePoint now, std::size_t bytes) {
    if (rate_ == 0) return now;
    earned_.spend(now, static_cast<double>(bytes));
    const double debt = std::max(0.0, -earned_.available(now));
    const TimePoint due = now + from_seconds(debt / static_cast<double>(rate_));
    if (due > now) binds_until_ = due + std::chrono::seconds(1);
    return due;
  }
  /// True if a mover is waiting for its turn, or was within the last second.
  [[nodiscard]] bool is_binding(TimePoint now) const { return rate_ > 0 && now < binds_until_; }
  /// Bytes worth moving at a time: 10 ms of the rate, so that nobody's turn takes long.
  [[nodiscard]] std::size_t step() const {
    if (rate_ == 0) return std::numeric_limits<std::size_t>::max();
    return std::clamp<std::size_t>(rate_ / 100, 4096, 65536);
  }
  /// 0: no limit.
  [[nodiscard]] std::uint64_t bytes_per_second() const { return rate_; }

 private:
  static constexpr double rest_seconds = 0.02;  ///< so much of an idle time is made up for

  std::uint64_t rate_ = 0;
  TokenBucket earned_{0, 0};
  TimePoint binds_until_{};
};

}  // namespace waggle
