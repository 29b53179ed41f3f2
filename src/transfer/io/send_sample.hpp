// What a session has sent in some time, by the kernel's counters.
#pragma once

#include "base/time.hpp"

#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// How many of a session's connections carry payload. Of more than four, the first is left to the
/// control messages.
[[nodiscard]] constexpr std::size_t payload_connections(std::size_t connections) {
  return connections > 4 ? connections - 1 : connections;
}

/// The totals of one TCP connection.
struct PacketCounts {
  std::uint64_t sent = 0, resent = 0;
};

struct SendSample {
  std::uint64_t bytes = 0;      ///< acknowledged by the peer
  Duration busy{};              ///< with unacknowledged data; the mean of its connections
  Duration receiver_limited{};  ///< of that, with a full receive window
  // At the end of that time.
  bool is_backlogged = false;   ///< payload waits, and not for a rate limit
  std::size_t connections = 1;  ///< in use
  std::size_t connections_max = 1;

  void add(const SendSample& later) {
    *this = {bytes + later.bytes, busy + later.busy, receiver_limited + later.receiver_limited,
             later.is_backlogged, later.connections, later.connections_max};
  }
};

}  // namespace waggle::transfer
