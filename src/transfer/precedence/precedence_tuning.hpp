// The policy settings by which waiting clients go before prefetches; a member of Tuning.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstdint>

namespace waggle::transfer {

struct PrecedenceTuning {
  /// A shorter read is over before a pause of the prefetch could take effect.
  std::uint64_t reader_bytes_min = limits::MiB;
  /// How long a reader's wait or a notice holds. Each is repeated at every tick.
  Duration notice_time = std::chrono::milliseconds(250);
  /// A pause is first judged after this time, and once half of the prefetch's flow has stopped.
  Duration trial_time = std::chrono::seconds(1);
  /// It goes on while the readers have gained this share of what the prefetch has lost.
  double gain_share_min = 0.5;
  /// After so long the prefetch runs for `rest_min`, and the rates are measured again.
  Duration pause_max = std::chrono::seconds(5);
  /// The time without a pause grows fourfold after each one that gained nothing.
  Duration rest_min = std::chrono::milliseconds(750);
  Duration rest_max = std::chrono::seconds(30);
  /// A paused request is read at this interval, which keeps its claim and connection alive.
  Duration trickle_interval = std::chrono::milliseconds(800);
  std::size_t trickle_bytes = 32 * limits::KiB;
};

}  // namespace waggle::transfer
