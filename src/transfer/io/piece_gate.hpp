// Decides when the next piece is given to the kernel, so that the host's send queue stays short.
// Reasons: docs/design/scheduler.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <functional>
#include <vector>

namespace waggle::transfer {

/// Offers and their answers share that queue with the pieces, and cannot overtake them there.
class PieceGate {
 public:
  /// The bytes of a session that have not left the host.
  using Waiting = std::function<std::uint64_t(SessionId)>;

  /// Returns `now` if a piece may pass, and otherwise when to ask again.
  /// @param length  the piece's time on the uplink
  /// @param waiting  is called only if the answer depends on it
  [[nodiscard]] TimePoint opens_at(TimePoint now, Duration length, const Waiting& waiting);
  void passed(TimePoint now, SessionId session, std::uint32_t bytes, Duration length);

 private:
  struct Piece {
    SessionId session{};
    std::uint64_t bytes = 0;  ///< that had not left at the last look
    Duration length{};        ///< of those
    TimePoint stuck_at{};
  };

  [[nodiscard]] Duration queued() const;
  void look(const Waiting& waiting);

  std::vector<Piece> pieces_;  ///< oldest first
};

}  // namespace waggle::transfer
