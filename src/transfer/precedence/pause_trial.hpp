// Decides whether prefetches pause for the clients that share one direction of a link with them.
#pragma once

#include "transfer/precedence/precedence_tuning.hpp"

#include <algorithm>
#include <optional>

namespace waggle::transfer {

/// Leaves a prefetch half of the time in a cluster where some client always waits.
class PauseBudget {
 public:
  /// True if a pause may last `more` longer. @param first  so much may pass in one piece
  bool take(TimePoint now, Duration more, Duration first) {
    if (more < Duration() || repaid_at_ >= now + first) return false;
    repaid_at_ = std::max(repaid_at_, now) + 2 * more;
    return true;
  }

 private:
  TimePoint repaid_at_{};
};

class PauseTrial {
 public:
  /// @param tuning  must outlive the object
  explicit PauseTrial(const PrecedenceTuning& tuning) : tuning_(tuning), rest_(tuning.rest_min) {}

  void reader_waits(TimePoint now);
  /// Begins or ends the pause. Returns true while it lasts. Rates are in bytes per second.
  bool update(TimePoint now, double reader_rate, double prefetch_rate);

 private:
  struct Pause {
    TimePoint began;
    double reader_rate = 0, prefetch_rate = 0;  ///< before it
  };

  const PrecedenceTuning& tuning_;
  TimePoint reader_waits_until_{};
  std::optional<Pause> pause_;
  TimePoint rests_until_{};
  Duration rest_;
};

}  // namespace waggle::transfer
