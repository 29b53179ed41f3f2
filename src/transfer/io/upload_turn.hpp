// A connection's turn under transfer.max_upload. Reasons: docs/internals/sessions.md.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <cstddef>

namespace waggle::transfer {

/// The limit gives its turns in order, whatever was sent in each. A requested block cannot be
/// divided, so a turn lasts for that many bytes. Otherwise a taker of small pieces would get a
/// fraction of what a peer that requests blocks gets.
class UploadTurn {
 public:
  /// @param due  when the limit allows more, after these bytes
  void sent(std::size_t bytes, TimePoint due) {
    bytes_ += bytes;
    if (bytes_ < limits::payload_bytes_max) return;
    bytes_ %= limits::payload_bytes_max;
    next_at_ = due;
  }
  /// The connection sends no payload before.
  [[nodiscard]] TimePoint next_at() const { return next_at_; }

 private:
  std::size_t bytes_ = 0;  ///< of the running turn
  TimePoint next_at_{};
};

}  // namespace waggle::transfer
