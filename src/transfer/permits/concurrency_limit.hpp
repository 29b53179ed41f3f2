// How many bulk requests a node sends to one origin at once. A part of OriginWindow; the reasons
// are in docs/internals/origin-fetch.md.
#pragma once

#include "base/time.hpp"
#include "transfer/permits/permits_tuning.hpp"
#include "transfer/permits/throughput_meter.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// A hill climber. It doubles the limit for as long as throughput rises. After that it probes
/// upward and downward in turn, at growing intervals, and keeps a change only if it pays.
class ConcurrencyLimit {
 public:
  /// @param tuning  must outlive the object
  explicit ConcurrencyLimit(const ConcurrencyTuning& tuning)
      : tuning_(tuning), probe_interval_(tuning.probe_interval_min) {}

  /// @param sample  of a round in which the latest change had taken effect
  /// @param blobs  each has one request whatever the limit is
  void update(TimePoint now, const ThroughputSample& sample, std::uint32_t blobs);
  /// Memory or the cluster's permits allow no more than `requests`, whatever the limit is.
  void set_ceiling(std::size_t requests) { ceiling_ = static_cast<double>(requests); }
  /// The origin serves no more than `requests` at once. The limit stays at or below that for a
  /// while, and for longer each time.
  void cap(TimePoint now, std::uint32_t requests);

  [[nodiscard]] std::uint32_t limit() const { return limit_; }
  /// True until the latest cap expires.
  [[nodiscard]] bool is_capped(TimePoint now) const { return now < capped_until_; }
  /// True if the last probe lowered the throughput, so the requests that it added do harm.
  [[nodiscard]] bool has_collapsed() const { return has_collapsed_; }
  /// True while it is open whether the origin gives more to a second request at all.
  [[nodiscard]] bool is_first_probe() const { return probe_ == Probe::up && limit_before_ == 1; }
  /// True if even a second request gained nothing: a link is the bottleneck.
  [[nodiscard]] bool is_link_bound() const { return has_failed_ && limit_ == 1; }

 private:
  enum class Probe : std::uint8_t { none, up, down };

  /// An increase that was taken back, while its requests are still running.
  struct Rejected {
    ThroughputSample reference;
    std::uint32_t limit = 0;
    ThroughputSample sum{};
    int rounds = 0;
  };

  /// Returns true if the mean of all its rounds shows that the increase paid after all.
  bool reconsider(TimePoint now, const ThroughputSample& sample);
  void begin_probe(TimePoint now, const ThroughputSample& sample);
  void judge_increase(TimePoint now, const ThroughputSample& sample, bool has_fallen);
  void judge_decrease(TimePoint now, const ThroughputSample& sample);
  void revert(TimePoint now);

  const ConcurrencyTuning& tuning_;
  std::uint32_t limit_ = 1;
  std::uint32_t limit_before_ = 0;             ///< of the running probe
  std::optional<ThroughputSample> reference_;  ///< the latest sample outside a probe
  std::optional<Rejected> rejected_;
  /// The rate of one request before each of the last two increases in a row that paid.
  std::array<double, 2> request_rates_{};
  Probe probe_ = Probe::none;
  Probe next_probe_ = Probe::up;
  TimePoint next_probe_at_{};
  Duration probe_interval_;
  std::optional<double> ceiling_;
  std::uint32_t cap_ = 0;
  TimePoint capped_until_{};
  Duration cap_time_{};
  bool was_low_ = false;  ///< the last sample was far below the reference
  bool has_collapsed_ = false;
  bool has_failed_ = false;  ///< the last upward probe
};

}  // namespace waggle::transfer
