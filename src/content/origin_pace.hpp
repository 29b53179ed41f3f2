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

/// A request for a part of an object whose digest is unknown, so that no swarm can make it.
struct SegmentRequest {
  std::string origin;        ///< see Origin::id()
  std::uint64_t reader = 0;  ///< the same for all requests of one read
  std::uint64_t bytes = 0;
  bool is_direct = false;  ///< for one client alone: it is measured, but never waits
};

/// How a reader should fetch from an origin at the moment.
struct OriginAdvice {
  OriginPace pace;
  std::size_t room = 0;            ///< for further requests beside those that are running
  bool wants_one_request = false;  ///< requests cost more than they gain
  /// Peers send this node so much that a request for the same bytes would only share its link.
  bool is_link_busy = false;
};

}  // namespace waggle::content
