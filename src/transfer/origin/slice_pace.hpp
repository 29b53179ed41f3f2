// The size and timing of slices: the short upstream requests in which a blob with lazy readers is
// fetched. Reasons: docs/decisions/D-062-lazy-readers.md.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// A reader whose chunk lies in a running slice waits for it. A slice therefore lasts only a few
/// times as long as upstream takes to answer a new request, whatever the rate is.
class SlicePace {
 public:
  /// The size of a slice before anything is measured, and of the request that learns a blob's size.
  static constexpr std::uint64_t first_bytes = limits::MiB;

  /// A request's head came after `latency`, and then its `bytes` in `transfer`.
  void measure(Duration latency, Duration transfer, std::uint64_t bytes) {
    const double per_byte = to_seconds(transfer) / static_cast<double>(bytes);
    latency_ = seconds_per_byte_ ? (latency_ + latency) / 2 : latency;
    seconds_per_byte_ = (seconds_per_byte_.value_or(per_byte) + per_byte) / 2;
    // A short body may come out of socket buffers at once, so its rate is trusted only so far.
    const auto most = static_cast<double>(
        std::min(limits::extent_bytes, std::max(slice_bytes_, growth_max * bytes)));
    const double target = to_seconds(std::clamp(latencies * latency_, time_min, time_max));
    const bool fits = most * *seconds_per_byte_ <= target;
    slice_bytes_ = static_cast<std::uint64_t>(fits ? most : target / *seconds_per_byte_);
  }
  /// The length of the next slice [chunks], at least 1.
  [[nodiscard]] std::uint32_t slice_chunks(std::uint64_t chunk_bytes) const {
    return static_cast<std::uint32_t>(slice_bytes_ == 0 ? 1 : (slice_bytes_ - 1) / chunk_bytes + 1);
  }
  /// True if a slice that still lacks `bytes` ends before a request sent now would be answered.
  [[nodiscard]] bool is_ending(std::uint64_t bytes) const {
    return bytes == 0 || (seconds_per_byte_ && time_for(bytes) <= latency_);
  }
  /// How long a reader waits for a chunk that another node is fetching.
  [[nodiscard]] Duration reader_patience(std::uint64_t chunk_bytes) const {
    if (!seconds_per_byte_) return patience_unmeasured;
    const Duration slice = latency_ + time_for(std::max(slice_bytes_, chunk_bytes));
    return std::clamp(patience_slices * slice, patience_min, patience_max);
  }

 private:
  static constexpr int latencies = 4;  ///< the transfer time of a slice
  static constexpr Duration time_min = std::chrono::milliseconds(50);
  static constexpr Duration time_max = std::chrono::milliseconds(500);
  static constexpr std::uint64_t growth_max = 4;
  static constexpr int patience_slices = 2;
  static constexpr Duration patience_min = std::chrono::milliseconds(600);
  static constexpr Duration patience_unmeasured = std::chrono::milliseconds(1200);
  static constexpr Duration patience_max = std::chrono::seconds(3);

  [[nodiscard]] Duration time_for(std::uint64_t bytes) const {
    return from_seconds(static_cast<double>(bytes) * seconds_per_byte_.value_or(0));
  }

  Duration latency_{};
  std::optional<double> seconds_per_byte_;
  std::uint64_t slice_bytes_ = first_bytes;
};

}  // namespace waggle::transfer
