// The client addresses that `allow_members` admits. A core. Design: docs/internals/restarts.md.
#pragma once

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "gossip/gossip.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>
#include <utility>

namespace waggle::node {

/// A machine's clients come to other nodes while its own daemon is down, so a departed member still
/// counts. That ends after `grace`, because its address may go to another machine.
class MemberAddresses {
 public:
  static constexpr Duration grace = std::chrono::minutes(10);

  /// @param members  in all states; cost O(n log n)
  void update(TimePoint now, std::span<const gossip::Member> members) {
    std::map<NodeId, TimePoint> departures;
    ends_.clear();
    for (const gossip::Member& member : members) {
      TimePoint end = TimePoint::max();
      if (!gossip::is_live(member.state)) {
        const TimePoint since = departures_.try_emplace(member.id, now).first->second;
        departures.emplace(member.id, since);
        end = since + grace;
      }
      for (const Endpoint& endpoint : member.endpoints) {
        TimePoint& latest = ends_.try_emplace(endpoint.address, end).first->second;
        latest = std::max(latest, end);
      }
    }
    departures_ = std::move(departures);
  }

  /// The client's port does not matter.
  [[nodiscard]] bool contains(TimePoint now, const Endpoint& client) const {
    const auto found = ends_.find(client.address);
    return found != ends_.end() && now < found->second;
  }

 private:
  std::map<NodeId, TimePoint> departures_;  ///< when each was first seen not to be live
  std::map<decltype(Endpoint::address), TimePoint> ends_;
};

}  // namespace waggle::node
