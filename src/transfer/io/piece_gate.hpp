// Decides when the next piece is given to the kernel, so that the host's send queue stays short.
// Reasons: docs/internals/scheduler.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <functional>
#include <vector>

namespace waggle::transfer {

/// The bytes of a session that have not left the host.
struct WaitingBytes {
  std::uint64_t for_link = 0;        ///< in the queues of the network device
  std::uint64_t for_connection = 0;  ///< not yet sent by TCP, perhaps because the taker is stuck
};

/// Offers and their answers share that queue with the pieces, and cannot overtake them there. So
/// pieces pass at the link's stated rate, corrected by what the kernel still holds.
class PieceGate {
 public:
  using Waiting = std::function<WaitingBytes(SessionId)>;

  /// Returns `now` if a piece may pass, and otherwise when to ask again.
  /// @param length  the piece's time on the uplink
  [[nodiscard]] TimePoint opens_at(TimePoint now, Duration length, const Waiting& waiting);
  void passed(TimePoint now, SessionId session, std::uint32_t bytes, Duration length);

 private:
  TimePoint free_at_{};  ///< when the uplink should have sent all that has passed
  double seconds_per_byte_ = 0;
  std::vector<SessionId> sessions_;  ///< that may have bytes waiting
};

}  // namespace waggle::transfer
