// How much the kernel may hold unsent for one connection (TCP_NOTSENT_LOWAT).
#pragma once

#include "base/time.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <optional>

namespace waggle::transfer {

/// Follows the connection's rate, so that a control message never waits long behind payload.
class UnsentLimit {
 public:
  /// @param tuning  must outlive the object
  explicit UnsentLimit(const TcpTuning& tuning)
      : tuning_(tuning), limit_(tuning.unsent_bytes_max) {}

  /// The socket has taken so many bytes. @return the new limit, if it changes
  /// @param is_sole  the session has no other connection. Otherwise the limit stays low: a deep
  ///                 queue would take the requested blocks away from new connections, and the probe
  ///                 for them would see no gain
  [[nodiscard]] std::optional<int> written(TimePoint now, std::size_t bytes, bool is_sole) {
    const TcpTuning::FastUnsent& fast = tuning_.fast_unsent;
    bytes_ += bytes;
    if (now - since_ >= fast.window) {
      sent_ = static_cast<std::size_t>(static_cast<double>(bytes_) * to_seconds(fast.time) /
                                       to_seconds(now - since_));
      since_ = now;
      bytes_ = 0;
    }
    const int limit = !is_sole || sent_ < fast.bytes_min
                          ? tuning_.unsent_bytes_max
                          : static_cast<int>(std::bit_floor(std::min(sent_, fast.bytes_max)));
    if (limit == limit_) return std::nullopt;
    return limit_ = limit;
  }

 private:
  const TcpTuning& tuning_;
  int limit_;
  TimePoint since_{};
  std::size_t bytes_ = 0;  ///< since then
  std::size_t sent_ = 0;   ///< in FastUnsent::time, at the last window's rate
};

}  // namespace waggle::transfer
