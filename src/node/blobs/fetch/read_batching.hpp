// How many bytes from upstream are worth waking the core for.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>

namespace waggle::node {

/// Follows the rate of all of a node's fetches together, since they share its core thread.
class ReadBatching {
 public:
  /// A batch holds what the node receives in this time.
  static constexpr Duration batch_period = std::chrono::milliseconds(10);
  /// Smaller batches, at less than about 260 Mb/s, are not made: peers get each frame at once.
  static constexpr std::size_t batch_bytes_min = 320 * limits::KiB;
  static constexpr std::size_t batch_bytes_max = 4 * limits::MiB;

  void add(TimePoint now, std::size_t bytes);
  /// 0: bytes are reported as they arrive.
  [[nodiscard]] std::size_t batch_bytes(TimePoint now) const;

 private:
  [[nodiscard]] double rate(TimePoint now) const;

  double rate_ = 0;  ///< bytes per second at updated_, as an exponential moving average
  TimePoint updated_;
};

}  // namespace waggle::node
