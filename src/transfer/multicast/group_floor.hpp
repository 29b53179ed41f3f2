// The multicast group has one sender at a time. Everybody's link gets what all of them send, and
// datagrams make way for nobody: several that fetch use sessions, where TCP shares the links.
// docs/decisions/D-186-one-sender-to-the-group.md
#pragma once

#include "base/time.hpp"

#include <algorithm>

namespace waggle::transfer {

/// Whether this node may begin stripes on the group, of any blob. A second sender does begin one:
/// the first hears it, and both leave. O(1), no clock.
class GroupFloor {
 public:
  /// This node has sent bytes to the group.
  void sent(TimePoint now) {
    sent_ = now;
    if (now - heard_ < overlap) close_until(now + rest);
  }
  /// Another node has.
  void heard(TimePoint now) {
    heard_ = now;
    if (now - sent_ < overlap) close_until(now + rest);
  }
  /// A stripe came on a session: datagrams would take its successors' room.
  void came_on_session(TimePoint now) { close_until(now + rest_for_sessions); }
  [[nodiscard]] bool is_open(TimePoint now) const { return now >= opens_at_; }

 private:
  void close_until(TimePoint then) { opens_at_ = std::max(opens_at_, then); }

  static constexpr Duration overlap = std::chrono::milliseconds(250);  ///< of a link's queue, too
  static constexpr Duration rest = std::chrono::seconds(10);
  static constexpr Duration rest_for_sessions = std::chrono::seconds(2);

  TimePoint sent_{Duration::min() / 2};
  TimePoint heard_{Duration::min() / 2};
  TimePoint opens_at_{Duration::min() / 2};
};

}  // namespace waggle::transfer
