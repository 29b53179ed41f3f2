// How fast datagrams may leave so that a link has room for others: TCP gives way to them, they to
// nobody.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// Learns the link's rate when the socket takes no more, and then stays below it. Until then, and
/// on a link with room, nothing waits. O(1), no clock.
class LinkPace {
 public:
  /// The socket takes no more, and there is more to send.
  void blocked(TimePoint now) {
    if (!full_since_) {
      full_since_ = Mark{now, sent_};
    } else if (now - full_since_->at >= measured_for) {
      rate_ = used_share * full_since_->rate(now, sent_);
      rate_at_ = now;
      full_since_.reset();
    }
  }
  /// Nothing is left to send.
  void idle() { full_since_.reset(); }
  /// So much left. @return when the next may
  [[nodiscard]] TimePoint sent(TimePoint now, std::uint64_t bytes) {
    sent_ += bytes;
    if (rate_ <= 0) return now;
    // The link may have become faster, or others had a part of it then.
    const double since = to_seconds(now - rate_at_);
    const double rate = rate_ * (1 + growth * since * since);
    next_ = std::max(next_, now - made_up_for) + from_seconds(static_cast<double>(bytes) / rate);
    return std::max(now, next_);
  }

 private:
  struct Mark {
    TimePoint at;
    std::uint64_t sent = 0;
    /// Bytes per second since then.
    [[nodiscard]] double rate(TimePoint now, std::uint64_t total) const {
      return static_cast<double>(total - sent) / to_seconds(now - at);
    }
  };
  static constexpr double used_share = 0.99;
  static constexpr double growth = 0.001;  ///< per square second: 1 % after 3 s, 10 % after 10
  static constexpr Duration measured_for = std::chrono::milliseconds(200);
  static constexpr Duration made_up_for = std::chrono::milliseconds(20);  ///< of an idle time

  std::uint64_t sent_ = 0;
  double rate_ = 0;  ///< bytes per second, as measured then; 0: not known
  TimePoint rate_at_{};
  TimePoint next_{};
  std::optional<Mark> full_since_;
};

}  // namespace waggle::transfer
