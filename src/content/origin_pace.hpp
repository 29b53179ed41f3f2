// What a request to an origin costs, and what readers and the origin's controller tell each other.
#pragma once

#include "base/time.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace waggle::content {

/// What a client would get without waggle.
struct OriginPace {
  Duration latency{};  ///< until the response header
  double rate = 0;     ///< of one connection [bytes/s]; 0: not measured

  /// How long a body of that length takes; zero while the rate is not measured.
  [[nodiscard]] Duration time_for(std::uint64_t bytes) const {
    return rate > 0 ? from_seconds(static_cast<double>(bytes) / rate) : Duration();
  }
};

/// A request for a part of an object that no swarm makes.
struct SegmentRequest {
  std::string origin;  ///< see Origin::id()
  std::uint64_t bytes = 0;
  bool is_direct = false;  ///< for one client alone: it is measured, but never waits
};

/// How a reader should fetch from an origin at the moment.
struct OriginAdvice {
  OriginPace pace;
  std::size_t requests_max = 1;    ///< the origin's concurrency limit
  bool wants_one_request = false;  ///< requests cost more than they gain
};

}  // namespace waggle::content
