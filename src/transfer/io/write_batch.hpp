// How much a session seals for one write: some 50 ms worth of its link.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <algorithm>
#include <cstddef>

namespace waggle::transfer {

/// What is sealed can neither go another way nor let a control message pass; small writes cost
/// calls and wake-ups.
class WriteBatch {
 public:
  explicit WriteBatch(Duration time_max = TcpTuning{}.write_time_max) : time_max_(time_max) {}

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  /// What the kernel has not sent by then doesn't matter.
  [[nodiscard]] bool is_short(Duration took) const { return took < time_max_ / 4; }
  /// @param took  from the write's begin until this process came round to its end
  /// @param unsent  bytes that the kernel has not sent by then. None: the link is faster than this
  ///                process, however long the write took
  void written(Duration took, std::size_t unsent) {
    if (unsent == 0 || is_short(took)) {
      bytes_max_ = std::min(limits::session_write_batch_bytes, 2 * bytes_max_);
    } else if (took > time_max_) {
      bytes_max_ = std::max<std::size_t>(limits::cell_bytes, bytes_max_ / 2);
    }
  }

 private:
  Duration time_max_;
  std::size_t bytes_max_ = limits::block_bytes;
};

}  // namespace waggle::transfer
