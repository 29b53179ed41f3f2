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
    share_ = share(now) + to_seconds(length) / time_constant;
    added_at_ = now;
  }
  /// Exceeds 1 if the stated rate is too low.
  [[nodiscard]] double share(TimePoint now) const {
    return share_ * std::exp(-to_seconds(now - added_at_) / time_constant);
  }
  [[nodiscard]] double latest_share() const { return share_; }
  /// The factor for the part of a window that covers the path's delay. A link test ends before it
  /// fills a long path, so the window grows with the flow, up to twice what that needs.
  [[nodiscard]] double window_gain() const {
    return std::max(1.0, std::min(share_ * share_ - noise, 2 * share_));
  }

 private:
  static constexpr double time_constant = 0.25;  ///< [s]
  static constexpr double noise = 0.25;

  double share_ = 0;  ///< as of added_at_
  TimePoint added_at_{};
};

}  // namespace waggle::transfer
