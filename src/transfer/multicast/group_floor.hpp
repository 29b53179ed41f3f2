// The multicast group has one sender at a time. Everybody's link gets what all of them send, and
// datagrams make way for nobody: several that fetch use sessions, where TCP shares the links.
// docs/design/relay.md
#pragma once

#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>

namespace waggle::transfer {

/// Whether this node may begin stripes on the group, of any blob. A second sender does begin one:
/// the first hears it, and both leave. O(1), no clock.
class GroupFloor {
 public:
  GroupFloor() = default;
  explicit GroupFloor(const SwarmTuning::GroupFloor& tuning) : tuning_(&tuning) {}

  /// This node has sent bytes to the group.
  void sent(TimePoint now) {
    sent_ = now;
    if (now - heard_ < tuning_->overlap) close_until(now + tuning_->rest);
  }
  /// Another node has.
  void heard(TimePoint now) {
    heard_ = now;
    if (now - sent_ < tuning_->overlap) close_until(now + tuning_->rest);
  }
  /// A stripe came on a session: datagrams would take its successors' room.
  void came_on_session(TimePoint now) { close_until(now + tuning_->rest_for_sessions); }
  [[nodiscard]] bool is_open(TimePoint now) const { return now >= opens_at_; }

 private:
  void close_until(TimePoint then) { opens_at_ = std::max(opens_at_, then); }

  const SwarmTuning::GroupFloor* tuning_ = &default_swarm_tuning.group_floor;
  TimePoint sent_{Duration::min() / 2};
  TimePoint heard_{Duration::min() / 2};
  TimePoint opens_at_{Duration::min() / 2};
};

}  // namespace waggle::transfer
