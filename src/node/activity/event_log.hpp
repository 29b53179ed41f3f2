// The latest events. Readers keep only the id of the last event that they have seen, so a slow
// reader misses events and costs no memory.
#pragma once

#include "ops/activity_info.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace waggle::node {

class EventLog {
 public:
  static constexpr std::size_t infos_max = 512;
  /// Warnings and errors are kept apart, so that a burst of downloads does not displace them.
  static constexpr std::size_t warnings_max = 128;

  /// Gives the event the next id.
  void add(ops::Event event);
  /// 0 before the first event.
  [[nodiscard]] std::uint64_t last_id() const { return last_id_; }
  /// The kept events with a higher id, oldest first.
  [[nodiscard]] std::vector<ops::Event> after(std::uint64_t id) const;

 private:
  std::deque<ops::Event> infos_, warnings_;
  std::uint64_t last_id_ = 0;
};

}  // namespace waggle::node
