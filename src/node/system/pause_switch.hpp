// Whether an operator has paused this node, and until when.
#pragma once

#include "base/time.hpp"

#include <optional>

namespace waggle::node {

class PauseSwitch {
 public:
  /// @param duration  nullopt: until resume()
  void pause(TimePoint now, std::optional<Duration> duration) {
    until_ = duration ? now + *duration : TimePoint::max();
  }
  void resume() { until_.reset(); }

  [[nodiscard]] bool is_paused(TimePoint now) const { return until_ && now < *until_; }
  /// nullopt unless the node is paused for a limited time.
  [[nodiscard]] std::optional<Duration> time_left(TimePoint now) const {
    if (!is_paused(now) || *until_ == TimePoint::max()) return std::nullopt;
    return *until_ - now;
  }

 private:
  std::optional<TimePoint> until_;
};

}  // namespace waggle::node
