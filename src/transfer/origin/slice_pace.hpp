// The size and timing of slices: the short upstream requests in which a blob with lazy readers is
// fetched. Reasons: docs/internals/origin-fetch.md.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// A reader whose chunk lies in a running slice waits for it. A slice therefore lasts only a few
/// times as long as upstream takes to answer a new request, whatever the rate is.
class SlicePace {
 public:
  SlicePace() = default;
  explicit SlicePace(const SwarmTuning::Slices& tuning) : tuning_(&tuning) {}

  /// A request's head came after `latency`, and then its `bytes` in `transfer`.
  void measure(Duration latency, Duration transfer, std::uint64_t bytes) {
    const double per_byte = to_seconds(transfer) / static_cast<double>(bytes);
    latency_ = seconds_per_byte_ ? (latency_ + latency) / 2 : latency;
    seconds_per_byte_ = (seconds_per_byte_.value_or(per_byte) + per_byte) / 2;
    // A short body may come out of socket buffers at once, so its rate is trusted only so far.
    const auto most = static_cast<double>(
        std::min(limits::extent_bytes, std::max(slice_bytes_, tuning_->growth_max * bytes)));
    const double target =
        to_seconds(std::clamp(tuning_->latencies * latency_, tuning_->time_min, tuning_->time_max));
    const bool fits = most * *seconds_per_byte_ <= target;
    slice_bytes_ = static_cast<std::uint64_t>(fits ? most : target / *seconds_per_byte_);
  }
  /// The length of the next slice [chunks], at least 1.
  [[nodiscard]] std::uint32_t slice_chunks(std::uint64_t chunk_bytes) const {
    return static_cast<std::uint32_t>(slice_bytes_ == 0 ? 1 : (slice_bytes_ - 1) / chunk_bytes + 1);
  }
  /// How long a reader waits for a chunk that another node is fetching.
  [[nodiscard]] Duration reader_patience(std::uint64_t chunk_bytes) const {
    if (!seconds_per_byte_) return tuning_->patience_unmeasured;
    const Duration slice = latency_ + time_for(std::max(slice_bytes_, chunk_bytes));
    return std::clamp(tuning_->patience_slices * slice, tuning_->patience_min,
                      tuning_->patience_max);
  }

 private:
  [[nodiscard]] Duration time_for(std::uint64_t bytes) const {
    return from_seconds(static_cast<double>(bytes) * seconds_per_byte_.value_or(0));
  }

  const SwarmTuning::Slices* tuning_ = &default_swarm_tuning.slices;
  Duration latency_{};
  std::optional<double> seconds_per_byte_;
  std::uint64_t slice_bytes_ = tuning_->first_bytes;
};

}  // namespace waggle::transfer
