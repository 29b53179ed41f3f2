// Limits the TCP receive windows of a node's response bodies while they fill its link. No I/O.
// Reasons: docs/internals/scheduler.md, "The driver".
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

namespace waggle::mirror {

struct LinkUse {
  std::uint64_t rate = 0;            ///< [bytes/s]; 0: unknown, or no peer depends on this link
  std::uint64_t received_bytes = 0;  ///< so far, from peers and servers
};

/// Together, the windows cover a round trip and an allowed queue. That queue shrinks while the link
/// is full, and grows until there is no limit while it is not. So a wrong rate, a queue elsewhere
/// on the path or unequal connections slow a download only for a few periods.
/// @source RFC 9840 (rLEDBAT) also steers a sender through the receive window
class ReceiveWindows {
 public:
  static constexpr Duration period = std::chrono::milliseconds(100);

  /// @param link_use  is called at most once in a period; empty: no window is ever limited
  explicit ReceiveWindows(std::function<LinkUse()> link_use = {})
      : link_use_(std::move(link_use)) {}

  /// Due before each read of a body. @param fitted_at  that body's own; initially zero
  /// @return true once in each period: the body then applies window_bytes()
  [[nodiscard]] bool is_due(TimePoint now, TimePoint& fitted_at) {
    if (!link_use_) return false;
    if (now - began_at_ >= period) begin_period(now);
    if (std::exchange(fitted_at, began_at_) == began_at_) return false;
    ++bodies_;
    return true;
  }

  [[nodiscard]] bool has_limit() const { return rate_ > 0 && queue_ < queue_max; }

  /// @param round_trip  the connection's shortest. @pre has_limit()
  [[nodiscard]] std::uint64_t window_bytes(Duration round_trip) const {
    const double share =
        rate_ / static_cast<double>(std::max<std::uint64_t>({1, bodies_, earlier_bodies_}));
    const double bytes = share * (round_trip_gain * to_seconds(round_trip) + to_seconds(queue_));
    return std::max(window_bytes_min, static_cast<std::uint64_t>(bytes));
  }

 private:
  static constexpr Duration queue_min = std::chrono::milliseconds(8);
  static constexpr Duration queue_max = std::chrono::milliseconds(256);
  static constexpr double full_share = 0.85;
  static constexpr double round_trip_gain = 1.25;  ///< lets the flow outgrow a rate that is too low
  static constexpr std::uint64_t window_bytes_min = 16 * limits::KiB;

  void begin_period(TimePoint now) {
    const LinkUse use = link_use_();
    const Duration passed = now - std::exchange(began_at_, now);
    const std::uint64_t bytes =
        use.received_bytes - std::exchange(received_bytes_, use.received_bytes);
    const double flow = static_cast<double>(bytes) / to_seconds(passed);
    earlier_bodies_ = std::exchange(bodies_, 0);
    rate_ = use.rate == 0 ? 0 : std::max(static_cast<double>(use.rate), flow);
    // A time without requests says nothing about their windows.
    if (use.rate == 0 || (passed > 2 * period && !std::exchange(was_late_, true))) return;
    was_late_ = passed > 2 * period;
    queue_ =
        std::clamp(flow >= full_share * rate_ ? queue_ * 2 / 3 : queue_ * 2, queue_min, queue_max);
  }

  std::function<LinkUse()> link_use_;
  TimePoint began_at_{};
  std::uint64_t received_bytes_ = 0;
  std::uint64_t bodies_ = 0, earlier_bodies_ = 0;  ///< read in this period, and in the one before
  double rate_ = 0;
  Duration queue_ = queue_min;
  bool was_late_ = false;
};

}  // namespace waggle::mirror
