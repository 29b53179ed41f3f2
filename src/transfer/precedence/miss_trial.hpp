// Decides whether prefetches may run beside a container that waits for one short read after
// another.
#pragma once

#include "transfer/precedence/precedence_tuning.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// A container is bound by latency, so its rate says little. The trial therefore compares how long
/// its misses take without and with the prefetches, as LEDBAT (RFC 6817) does with packets.
class MissTrial {
 public:
  /// @param tuning  must outlive the object
  explicit MissTrial(const PrecedenceTuning::Misses& tuning) : tuning_(tuning) {}

  /// A miss has begun or goes on. With `took`, it has ended after that time.
  void miss(TimePoint now, std::optional<Duration> took);
  /// True while prefetches must wait.
  [[nodiscard]] bool holds(TimePoint now) const { return now < quiet_at_ && misses_left_ > 0; }

  /// True if the container spends a good part of its time on misses. Rare ones are not worth the
  /// pause of a download that somebody has asked for.
  [[nodiscard]] bool is_pressed() const { return is_pressed_; }
  /// How many requests the prefetch of a layer may have open. They cannot be taken back, so their
  /// number grows slowly.
  [[nodiscard]] std::size_t requests_max(TimePoint now) const {
    return now < quiet_at_ ? 1 + tried_misses_ / tuning_.misses_per_request : SIZE_MAX;
  }

 private:
  const PrecedenceTuning::Misses& tuning_;
  TimePoint quiet_at_{};
  TimePoint last_end_{};
  bool is_pressed_ = false;
  std::uint32_t hold_misses_ = 0;  ///< the length of the latest hold
  std::uint32_t misses_left_ = 0;  ///< of that hold
  std::size_t tried_misses_ = 0;   ///< since then
  std::optional<Duration> usual_;  ///< the smoothed time of a miss during a hold
  Duration lost_{};                ///< by the misses since then
};

}  // namespace waggle::transfer
