// The shortest time between a request to one node and its answer.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace waggle::node {

/// An answer counts only if a single request is open, because it might otherwise belong to an
/// earlier one. @source Karn and Partridge 1987
class RoundTrip {
 public:
  void sent(TimePoint now) {
    sent_at_ = now;
    is_ambiguous_ = ++open_count_ > 1;
  }
  void answered(TimePoint now) {
    if (open_count_ == 0) return;
    --open_count_;
    if (!is_ambiguous_) shortest_ = std::min(shortest_.value_or(Duration::max()), now - sent_at_);
  }
  [[nodiscard]] std::optional<Duration> shortest() const { return shortest_; }

 private:
  TimePoint sent_at_{};
  std::size_t open_count_ = 0;
  bool is_ambiguous_ = false;
  std::optional<Duration> shortest_;
};

}  // namespace waggle::node
