// Decides how long a node that shuts down keeps serving its clients. No I/O.
#pragma once

#include "base/time.hpp"

#include <chrono>
#include <cstddef>

namespace waggle::node {

struct DrainPlan {
  /// Refuse new downloads, and keep accepting connections until ReaderWait ends: a client that
  /// fetches a blob in ranges opens a connection for each.
  bool finishes_readers = false;
  /// Time that responses under way get after the mirror stops accepting connections.
  Duration response_grace{};
};

/// With socket activation, new clients wait for the next process, so this one must exit soon. The
/// next process continues the downloads, and aborted responses resume there at their next byte.
[[nodiscard]] constexpr DrainPlan drain_plan(bool is_socket_activated) {
  if (is_socket_activated) return {false, std::chrono::seconds(2)};
  return {true, std::chrono::milliseconds(500)};
}

/// Waits until no client has read for `quiet_time`, but no longer than `time_max`.
class ReaderWait {
 public:
  static constexpr Duration time_max = std::chrono::seconds(7);
  /// Longer than a client's pause between two ranges of a blob.
  static constexpr Duration quiet_time = std::chrono::milliseconds(200);
  static constexpr Duration poll_interval = std::chrono::milliseconds(20);

  explicit ReaderWait(TimePoint now) : deadline_(now + time_max), last_busy_(now) {}

  /// Call every `poll_interval`. Returns false when the wait is over.
  [[nodiscard]] bool keep_waiting(TimePoint now, std::size_t open_readers) {
    if (now >= deadline_ || now - last_busy_ >= quiet_time) return false;
    if (open_readers > 0) last_busy_ = now;
    return true;
  }

 private:
  TimePoint deadline_;
  TimePoint last_busy_;
};

}  // namespace waggle::node
