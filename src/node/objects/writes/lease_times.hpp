// How long leases last and when they are renewed, by the size of the cluster. The reasons are in
// docs/internals/consistency.md.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace waggle::node {

class LeaseTimes {
 public:
  static constexpr Duration writer_time_min = std::chrono::seconds(2);
  static constexpr Duration writer_time_per_member = std::chrono::milliseconds(10);
  /// A reader renews one lease of a quiet member in this time, which bounds its traffic.
  static constexpr Duration usual_period_per_member = std::chrono::milliseconds(30);
  /// A write may wait for a whole lease, and S3 clients give up after a minute.
  static constexpr Duration quiet_period_max = std::chrono::seconds(30);

  /// @param period_per_member  a longer one gives a few nodes the leases of a large cluster
  explicit LeaseTimes(Duration period_per_member) : period_per_member_(period_per_member) {}

  /// @param count  live and missing, with this node
  void set_member_count(std::size_t count) { count_ = static_cast<Duration::rep>(count); }

  /// Of a lease from a member that is writing.
  [[nodiscard]] Duration of_writer() const {
    return std::max(writer_time_min, writer_time_per_member * count_);
  }
  /// Of a lease from any other member.
  [[nodiscard]] Duration of_quiet() const {
    const Duration period = std::min(period_per_member_ * count_, quiet_period_max);
    return std::max(of_writer(), period + margin());
  }
  /// What is left of a lease when it is renewed.
  [[nodiscard]] Duration margin() const { return of_writer() * 7 / 10; }
  /// From the request for a lease of that length to the next.
  [[nodiscard]] Duration period_of(Duration lease) const {
    return std::max(lease - margin(), std::min(lease, of_writer()) * 3 / 10);
  }

 private:
  Duration period_per_member_;
  Duration::rep count_ = 1;
};

}  // namespace waggle::node
