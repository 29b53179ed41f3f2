// The node's traffic over the last ten minutes.
#pragma once

#include "base/time.hpp"
#include "ops/activity_info.hpp"

#include <cstddef>
#include <deque>

namespace waggle::node {

class TrafficHistory {
 public:
  static constexpr Duration interval = std::chrono::seconds(2);
  static constexpr std::size_t samples_max = 300;

  /// Call once an interval. @param totals  since the daemon started
  void add(double unix_seconds, const ops::Traffic& totals) {
    const ops::SourceBytes& now = totals.received;
    const ops::SourceBytes& before = totals_.received;
    const ops::SourceBytes received{now.local - before.local, now.peer - before.peer,
                                    now.upstream - before.upstream};
    if (samples_.size() == samples_max) samples_.pop_front();
    samples_.push_back({unix_seconds, {received, totals.uploaded - totals_.uploaded}});
    totals_ = totals;
  }

  [[nodiscard]] ops::HistoryInfo info() const {
    return {to_seconds(interval), {samples_.begin(), samples_.end()}};
  }

 private:
  std::deque<ops::HistoryInfo::Sample> samples_;
  ops::Traffic totals_;
};

}  // namespace waggle::node
