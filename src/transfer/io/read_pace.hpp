// How long stripes may wait in the sockets, so that one look at these finds several.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/io/connection_id.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace waggle::transfer {

/// A node gets the stripes of a blob from dozens of peers, one small frame after the other. Woken
/// up by each it spends more time on waking up than on the bytes. As a network card does with its
/// interrupts it is better woken up for several (docs/design/relay.md). What is pushed comes as
/// fast as before while the sockets have room for it; whoever waits for an answer would ask later,
/// and get less: asked bytes don't count.
class ReadPace {
 public:
  explicit ReadPace(const ReadCoalescingTuning& tuning = {}) : tuning_(tuning) {}

  /// Relayed bytes.
  void received(ConnectionId from, std::uint64_t bytes) { by_source_[from] += bytes; }
  /// What comes now is waited for: no pause until 100 ms after the last of these calls.
  void hurry(TimePoint now) { begin_window(now, Duration::zero()); }
  /// From now until the next look; zero: look as soon as something is there.
  [[nodiscard]] Duration pause(TimePoint now) {
    if (const Duration measured = now - since_; measured >= tuning_.window)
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
    if (static_cast<double>(all) < seconds * tuning_.rate_min || most == 0) return Duration::zero();
    const Duration pause = from_seconds(seconds * tuning_.socket_bytes / static_cast<double>(most));
    return pause < tuning_.pause_min ? Duration::zero() : std::min(pause, tuning_.pause_max);
  }

  ReadCoalescingTuning tuning_;
  TimePoint since_{};
  std::map<ConnectionId, std::uint64_t> by_source_;  ///< bytes since then
  Duration pause_{};                                 ///< by the window before
};

}  // namespace waggle::transfer
