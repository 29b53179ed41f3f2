// Finds out whether the holders in this node's zone are far slower than those elsewhere.
#pragma once

#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstdint>

namespace waggle::transfer {

/// A low rate alone tells nothing, because this node's own link may be the limit. So it now and
/// then requests one chunk from another zone, and counts what its other peers send meanwhile. One
/// probe serves all blobs, because a chunk for each small blob would add up.
class ZoneProbe {
 public:
  explicit ZoneProbe(const SwarmTuning::Zones& tuning) : tuning_(tuning) {}

  /// Payload has come from any peer.
  void received(std::uint64_t bytes) { received_ += bytes; }
  void begin(TimePoint now) {
    received_ = 0;
    next_at_ = now + tuning_.probe_period;
  }
  /// The probe's chunk is here. A lost probe needs no call.
  void end(TimePoint now, std::uint64_t chunk_bytes) {
    const bool has_won = received_ < chunk_bytes + chunk_bytes / tuning_.probe_factor;
    wins_ = has_won ? wins_ + 1 : 0;
    if (wins_ >= tuning_.probe_wins) {
      slow_until_ = now + tuning_.slow_for;
    } else if (has_won) {
      next_at_ = now;
    }
  }

  [[nodiscard]] bool is_due(TimePoint now) const { return now >= next_at_; }
  [[nodiscard]] bool is_zone_slow(TimePoint now) const { return now < slow_until_; }

 private:
  const SwarmTuning::Zones& tuning_;
  std::uint64_t received_ = 0;  ///< since the probe began, with its own chunk
  std::uint32_t wins_ = 0;      ///< in a row
  TimePoint next_at_{}, slow_until_{};
};

}  // namespace waggle::transfer
