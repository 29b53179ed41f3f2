// The order in which segments that are read ahead may turn to one origin.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace waggle::transfer {

/// Segments that other nodes are fetching take room too. So the node that leads a read fetches all
/// of it, and one concurrency limit governs it.
class SegmentQueue {
 public:
  enum class State : std::uint8_t {
    queued,
    queued_prefetch,  ///< goes after those of clients
    awaited,          ///< under way, but without a request of this node
    /// This node has fetched half of it for a crowd. A claim takes long on full links, so the next
    /// one is made early.
    ending,
    none,
  };

  void set(SwarmId swarm, State state) {
    if (state == State::none) {
      states_.erase(swarm);
    } else {
      states_[swarm] = state;
    }
  }

  /// True if it is the turn of this queued swarm. @param room  OriginWindow::room()
  [[nodiscard]] bool admits(SwarmId swarm, std::size_t room) const {
    const auto state_of = [](const auto& entry) { return entry.second; };
    const auto first = std::ranges::min_element(states_, {}, state_of);
    if (first == states_.end() || first->first != swarm) return false;
    if (room == 0 && std::ranges::count(states_, State::ending, state_of) > 0) room = 1;
    return room > static_cast<std::size_t>(std::ranges::count(states_, State::awaited, state_of));
  }

  /// Several nodes have read a segment in order, in ranges, and this node has reached its end.
  void crowd_moves_on(TimePoint now) { crowd_until_ = now + crowd_gap_max; }
  /// True once after that: the segment that is opened next is probably the following one.
  [[nodiscard]] bool take_crowd(TimePoint now) { return now < std::exchange(crowd_until_, {}); }

 private:
  static constexpr Duration crowd_gap_max = std::chrono::seconds(2);

  TimePoint crowd_until_{};
  std::map<SwarmId, State> states_;
};

}  // namespace waggle::transfer
