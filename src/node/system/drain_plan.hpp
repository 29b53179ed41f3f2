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

/// If the listeners outlive the process, responses get the times of `restart_wait` instead.
[[nodiscard]] constexpr DrainPlan drain_plan(bool listeners_outlive_process) {
  if (listeners_outlive_process) return {false, Duration::zero()};
  return {true, std::chrono::milliseconds(500)};
}

/// The process pauses accepting, and exits if all responses end within `pause`. Otherwise it
/// serves new clients until those responses have ended, and tries again.
namespace restart_wait {
/// The longest that a new connection waits for a process that then does not exit.
inline constexpr Duration pause = std::chrono::seconds(2);
/// No attempt but the last begins later. With the Hub's 13 s for stalled downloads and
/// `last_pause`, this stays below TimeoutStopSec in waggled.service.
inline constexpr Duration time_max = std::chrono::seconds(60);
/// Then responses are cut. With the next process's start, this stays below the 10 s that
/// huggingface_hub waits for a response.
inline constexpr Duration last_pause = std::chrono::seconds(5);
}  // namespace restart_wait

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
