// The order in which segments that are read ahead may turn to one origin.
#pragma once

#include "base/ids.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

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

  [[nodiscard]] std::size_t size() const { return states_.size(); }

 private:
  std::map<SwarmId, State> states_;
};

}  // namespace waggle::transfer
