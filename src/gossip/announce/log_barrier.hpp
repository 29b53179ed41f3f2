// Tracks which members have yet to acknowledge this node's log, and when to ask them. Messages:
// docs/internals/wire-announcements.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

namespace waggle::gossip {

/// A member that does not acknowledge in time is given up; anti-entropy repairs it later.
class LogBarrier {
 public:
  /// The first protocol version with LOG_SYNC.
  static constexpr std::uint8_t version = 5;
  /// Questions leave in batches, so that the answers do not overflow the socket.
  static constexpr std::size_t batch_max = 32;
  static constexpr Duration batch_interval = std::chrono::milliseconds(20);
  /// Between two questions to one member.
  static constexpr Duration retry_interval = std::chrono::milliseconds(100);
  /// From a member's first unanswered question until it is given up.
  static constexpr Duration silence_max = std::chrono::seconds(2);
  /// From begin() until all members are given up.
  static constexpr Duration time_max = std::chrono::seconds(10);

  /// Waits for these members to reach `seq`, in place of any earlier target.
  /// @param start  of the first batch
  void begin(TimePoint start, std::uint64_t seq, std::span<const NodeId> members);
  /// The member has applied the log up to `seq`.
  void handle_ack(const NodeId& member, std::uint64_t seq);
  void member_down(const NodeId& member) { pending_.erase(member); }
  /// Call at the deadline. Returns the members to ask now. Cost O(members log members).
  [[nodiscard]] std::vector<NodeId> take_batch(TimePoint now);

  [[nodiscard]] bool is_waiting() const { return !pending_.empty(); }
  [[nodiscard]] std::optional<TimePoint> deadline() const {
    return is_waiting() ? std::optional(batch_at_) : std::nullopt;
  }

 private:
  struct Pending {
    TimePoint ask_at;
    std::optional<TimePoint> silent_since;
  };

  std::map<NodeId, Pending> pending_;
  std::uint64_t seq_ = 0;
  TimePoint batch_at_;
  TimePoint ends_at_;
};

}  // namespace waggle::gossip
