// What all swarms of a node receive, and whether its prefetches should pause for its clients.
// Reasons: docs/internals/scheduler.md.
#pragma once

#include "content/origin_pace.hpp"
#include "transfer/links/recent_rate.hpp"
#include "transfer/precedence/pause_trial.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

class Downlink {
 public:
  /// Both must outlive the object.
  Downlink(const PrecedenceTuning& tuning, const SwarmTuning::SlowHolders& holders)
      : holders_(holders), trial_(tuning) {}

  void received(TimePoint now, std::uint64_t bytes, bool is_from_peer, bool is_prefetch);
  /// True while the peers together are not slow beside one connection to that origin.
  [[nodiscard]] bool is_busy(TimePoint now, const content::OriginPace& origin) const;

  void reader_waits(TimePoint now) { trial_.reader_waits(now); }
  /// See PauseTrial::update.
  bool update_pause(TimePoint now) {
    return trial_.update(now, readers_.at(now), prefetch_.at(now));
  }

 private:
  const SwarmTuning::SlowHolders& holders_;
  RecentRate peers_, readers_, prefetch_;
  PauseTrial trial_;
};

}  // namespace waggle::transfer
