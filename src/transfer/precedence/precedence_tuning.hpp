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
  /// A node that prefetches from an origin tells up to 64 members so at this interval.
  Duration announce_period = std::chrono::milliseconds(500);
  /// After so long, pauses for containers and for the origins' link take half of the time at most.
  Duration origin_pause_max = std::chrono::seconds(30);

  /// MissTrial and LayerPrefetch.
  struct Misses {
    /// After so long without a miss, the container has started or is busy with something else.
    Duration quiet_after = std::chrono::milliseconds(500);
    /// After so many misses, prefetching beside them is tried. Each further hold is four times as
    /// long.
    std::uint32_t first_hold = 32;
    std::uint32_t hold_max = 512;
    /// Prefetches may prolong the misses by one part in so many.
    int tolerance_one_in = 8;
    /// See MissTrial::is_pressed.
    int pressed_one_in = 4;
    /// So many misses in the usual time allow the prefetch of a layer one more request.
    std::size_t misses_per_request = 4;
    /// overlaybd reads a layer at least so often to open it. Fewer reads may come from a client
    /// that only looks at the blob, so each brings only ExchangeConfig::extents_ahead_max.
    std::uint32_t opening_reads = 4;
  } misses{};
};

}  // namespace waggle::transfer
