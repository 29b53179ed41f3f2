// A meter that, unlike a FlowMeter, falls to zero when its flow stops.
#pragma once

#include "base/time.hpp"

#include <array>
#include <cstdint>

namespace waggle::transfer {

/// The rate of a flow over the last half second.
class RecentRate {
 public:
  void add(TimePoint now, std::uint64_t bytes);
  /// In bytes per second.
  [[nodiscard]] double at(TimePoint now) const;

 private:
  static constexpr Duration step = std::chrono::milliseconds(100);
  struct Bucket {
    std::int64_t number = 0;
    std::uint64_t bytes = 0;
  };

  std::array<Bucket, 5> buckets_{};
};

inline void RecentRate::add(TimePoint now, std::uint64_t bytes) {
  const std::int64_t number = now.time_since_epoch() / step;
  Bucket& bucket = buckets_.at(static_cast<std::size_t>(number) % buckets_.size());
  if (bucket.number != number) bucket = {number, 0};
  bucket.bytes += bytes;
}

inline double RecentRate::at(TimePoint now) const {
  const std::int64_t oldest = now.time_since_epoch() / step - (std::ssize(buckets_) - 1);
  std::uint64_t bytes = 0;
  for (const Bucket& bucket : buckets_) bytes += bucket.number >= oldest ? bucket.bytes : 0;
  return static_cast<double>(bytes) / to_seconds(now.time_since_epoch() - oldest * step);
}

}  // namespace waggle::transfer
