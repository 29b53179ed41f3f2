// Decides whether a segment that is under way waits for its lookup and its relay, or moves on to a
// holder or the origin.
#pragma once

#include "base/time.hpp"

#include <chrono>
#include <optional>

namespace waggle::mirror {

struct FlightState {
  /// A listener that no reader has reached by then gives up.
  static constexpr Duration listen_time_max = std::chrono::seconds(30);
  /// Once the lookup has ended, a silent relay is given up after this time, or after the second if
  /// the fetcher has finished, and this node's link is busy or a new start would waste most.
  static constexpr Duration silence_max = std::chrono::seconds(1);
  static constexpr Duration busy_silence_max = std::chrono::seconds(5);

  bool awaits_lookup = false;
  std::optional<Duration> listened_for{};  ///< set while a reader listens to a running relay
  std::optional<Duration> silence{};       ///< set once a running relay has brought bytes
  std::optional<Duration> answer_age{};    ///< of the lookup; set if the finished blob is known
  double received_share = 0;
  bool has_peers = false;
  bool is_link_busy = false;

  [[nodiscard]] bool must_wait() const {
    if (awaits_lookup || (listened_for && *listened_for < listen_time_max)) return true;
    if (!silence) return false;
    // A lease can also come from a registrar that took the first one for dead, while bytes flow.
    if (received_share >= 1 || !answer_age) return *silence < silence_max;
    if (!has_peers) return false;
    if (is_link_busy || received_share > 0.5) return *silence < busy_silence_max;
    // Only the swarm of the finished blob can leave slow holders for the origin.
    return *silence < silence_max && *answer_age < silence_max;
  }
};

}  // namespace waggle::mirror
