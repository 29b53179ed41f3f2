// How long stripes may wait in the sockets, so that one look at these finds several.
#pragma once

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace waggle::transfer {

/// A node gets the stripes of a blob from dozens of peers, one small frame after the other. Woken
/// up by each it spends more time on waking up than on the bytes. As a network card does with its
/// interrupts it is better woken up for several (docs/performance.md). What is pushed comes as fast
/// as before while the sockets have room for it; whoever waits for an answer would ask later, and
/// get less: asked bytes don't count.
class ReadPace {
 public:
  static constexpr Duration pause_max = std::chrono::milliseconds(16);  ///< a hop's part of a delay
  static constexpr Duration pause_min = std::chrono::milliseconds(1);   ///< shorter: no pause
  static constexpr std::uint64_t socket_bytes = 64 * limits::KiB;  ///< what a new one holds unread
  static constexpr std::uint64_t rate_min = 256 * limits::KiB;     ///< [bytes/s] below: no pause

  /// Relayed bytes.
  void received(SessionId from, std::uint64_t bytes) { by_source_[from] += bytes; }
  /// What comes now is waited for: no pause until 100 ms after the last of these calls.
  void hurry(TimePoint now) { begin_window(now, Duration::zero()); }
  /// From now until the next look; zero: look as soon as something is there.
  [[nodiscard]] Duration pause(TimePoint now) {
    constexpr Duration window = std::chrono::milliseconds(100);
    if (const Duration measured = now - since_; measured >= window)
      begin_window(now, pause_by(to_seconds(measured)));
    return pause_;
  }

 private:
  void begin_window(TimePoint now, Duration pause) {
    since_ = now;
    pause_ = pause;
    by_source_.clear();
  }
  /// What came in the last so many seconds decides.
  [[nodiscard]] Duration pause_by(double seconds) const {
    std::uint64_t all = 0, most = 0;
    for (const auto& [source, bytes] : by_source_) {
      all += bytes;
      most = std::max(most, bytes);
    }
    if (static_cast<double>(all) < seconds * rate_min || most == 0) return Duration::zero();
    const Duration pause = from_seconds(seconds * socket_bytes / static_cast<double>(most));
    return pause < pause_min ? Duration::zero() : std::min(pause, pause_max);
  }

  TimePoint since_{};
  std::map<SessionId, std::uint64_t> by_source_;  ///< bytes since then
  Duration pause_{};                              ///< by the window before
};

}  // namespace waggle::transfer
