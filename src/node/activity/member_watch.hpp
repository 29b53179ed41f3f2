// Turns changes of the list of live members into events.
#pragma once

#include "base/ids.hpp"
#include "ops/activity_info.hpp"

#include <cstddef>
#include <functional>
#include <span>
#include <vector>

namespace waggle::gossip {
struct Member;
}

namespace waggle::node {

class MemberWatch {
 public:
  /// More members with the same change in one update share one event.
  static constexpr std::size_t single_events_max = 8;
  /// Null for a member that is forgotten.
  using Find = std::function<const gossip::Member*(const NodeId&)>;

  /// @param live  sorted, this node included
  [[nodiscard]] std::vector<ops::Event> update(std::span<const NodeId> live, const Find& find);

 private:
  std::vector<NodeId> live_;
};

}  // namespace waggle::node
