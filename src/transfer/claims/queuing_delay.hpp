// Whether a node's link is full, told by how long the registrars' answers take. For the claim
// seeker.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <optional>

namespace waggle::transfer {

/// One question goes to all registrars, and the second answer counts: the first may be this node's
/// own, the last a slow node's. What that takes longer than it did at best was spent in queues.
/// O(1), no clock.
/// @source RFC 6817 (LEDBAT), 2.3: base delay and queuing delay
class QueuingDelay {
 public:
  /// @param of_full_link  the delay from which the link counts as full
  explicit QueuingDelay(Duration of_full_link) : of_full_link_(of_full_link) {}

  void asked() {
    first_.reset();
    is_measured_ = false;
  }
  /// @param took  since asked(). A registrar may answer in several parts.
  void answered(const NodeId& registrar, Duration took) {
    if (!first_) first_ = registrar;
    if (is_measured_ || registrar == *first_) return;
    is_measured_ = true;
    base_ = std::min(base_, took);
    delay_ = took - base_;
  }
  /// As of the last question that two have answered.
  [[nodiscard]] bool is_link_full() const { return delay_ >= of_full_link_; }

 private:
  Duration of_full_link_;
  std::optional<NodeId> first_;
  bool is_measured_ = false;
  Duration base_ = Duration::max();
  Duration delay_{};
};

}  // namespace waggle::transfer
