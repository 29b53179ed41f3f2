// How many chunks a node asks for at once beside the stripes that come unasked. For the swarm;
// docs/design/relay.md.
#pragma once

#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::transfer {

/// Who begins late lacks the blob's begin while stripes of its middle fill the link. Whatever it
/// asks for then makes these late, here and at all that come after it. So pulls take the room that
/// stripes leave: a window that closes when they lag, and opens while chunks come at once. O(1)
/// @source RFC 6817 (LEDBAT): give way by delay, before anything is lost
class CatchUp {
 public:
  /// The defaults of two settings.
  static constexpr std::size_t fills_link = default_swarm_tuning.catch_up.fills_link;
  static constexpr std::size_t window_max = default_swarm_tuning.catch_up.window_max;

  CatchUp() = default;
  explicit CatchUp(const SwarmTuning::CatchUp& tuning) : tuning_(&tuning) {}

  /// A chunk came in stripes. @param lag  since a peer said that it has it; zero if none did
  void relayed(Duration lag) {
    was_pulled_ = false;
    window_ = lag > tuning_->lag_max ? window_ / 2 : std::max<std::size_t>(window_, 1);
  }
  /// A chunk came by request.
  void pulled(Duration took) {
    // Two in a row: pulls are faster than stripes, so these do not fill the link.
    const bool has_room = std::exchange(was_pulled_, true) && window_ < tuning_->fills_link;
    if (took < tuning_->at_once || has_room) window_ = std::min(window_ + 1, tuning_->window_max);
  }
  /// [chunks]
  [[nodiscard]] std::size_t window() const { return window_; }

 private:
  const SwarmTuning::CatchUp* tuning_ = &default_swarm_tuning.catch_up;
  std::size_t window_ = 1;
  bool was_pulled_ = false;  ///< the last chunk that came
};

}  // namespace waggle::transfer
