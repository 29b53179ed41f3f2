// The recent flow of pieces in one direction of a link, over the link's stated rate.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <cmath>

namespace waggle::transfer {

class LinkFlow {
 public:
  /// @param length  the piece's time at the stated rate
  void add(TimePoint now, Duration length) {
    const double kept = decay(now), added = to_seconds(length) / time_constant;
    share_ = share_ * kept + added;
    busy_share_ = std::min(1.0, busy_share_ * kept + added);
    added_at_ = now;
  }
  /// How much of the recent time the link has carried pieces: 0 to 1.
  [[nodiscard]] double busy_share(TimePoint now) const { return busy_share_ * decay(now); }
  [[nodiscard]] double latest_busy_share() const { return busy_share_; }
  /// The factor for the part of a window that covers the path's delay. A link test ends before it
  /// fills a long path, so the window grows with the flow, up to twice what that needs.
  [[nodiscard]] double window_gain() const {
    return std::max(1.0, std::min(share_ * share_ - noise, 2 * share_));
  }

 private:
  static constexpr double time_constant = 0.25;  ///< [s]
  /// Bursts on a slow link look like a flow of up to 1.2 times its rate.
  static constexpr double noise = 0.5;

  [[nodiscard]] double decay(TimePoint now) const {
    return std::exp(-to_seconds(now - added_at_) / time_constant);
  }

  /// Both as of added_at_. The first exceeds 1 if the stated rate is too low.
  double share_ = 0, busy_share_ = 0;
  TimePoint added_at_{};
};

}  // namespace waggle::transfer
