// Measures what a node's bulk requests to one origin deliver, in rounds. A part of OriginWindow.
#pragma once

#include "base/time.hpp"
#include "transfer/permits/permits_tuning.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// One round's result.
struct ThroughputSample {
  double requests = 0;       ///< open at once, on average
  double receiving = 0;      ///< of them, those whose body is arriving
  double rate = 0;           ///< of all together [bytes/s]
  double relayed_rate = 0;   ///< of what other nodes fetch from the origin and send here [bytes/s]
  double backlog_share = 0;  ///< of the bytes, those behind which more were waiting in the socket

  [[nodiscard]] double request_rate() const { return rate / receiving; }
};

/// Time without an open request does not count, so a round can span several blobs. Nor does time in
/// which all wait for their response, unless the requests are too short to make that negligible.
class ThroughputMeter {
 public:
  /// @param tuning  must outlive the meter
  explicit ThroughputMeter(const ConcurrencyTuning& tuning) : tuning_(tuning) {}

  /// From `now` on so many requests are open, and so many of them are receiving their body.
  void set_requests(TimePoint now, std::size_t open, std::size_t receiving) {
    advance(now);
    open_ = static_cast<double>(open);
    receiving_ = static_cast<double>(receiving);
  }
  void set_requests_short(bool are_short) { are_requests_short_ = are_short; }
  void add_relayed(std::uint64_t bytes) {
    if (is_counting()) round_.relayed_bytes += bytes;
  }
  /// Returns a sample if these bytes end the round. @param latency  no round is shorter
  [[nodiscard]] std::optional<ThroughputSample> add_fetched(TimePoint now, std::uint64_t bytes,
                                                            Duration latency,
                                                            bool is_behind = false) {
    advance(now);
    round_.bytes += bytes;
    if (is_behind) round_.backlog_bytes += bytes;
    const bool has_enough_bytes = round_.bytes >= tuning_.round_bytes_min;
    const Duration length = has_enough_bytes ? tuning_.round_min : tuning_.slow_round;
    if (round_.seconds < to_seconds(std::max(length, latency)) || round_.receiving_seconds <= 0)
      return std::nullopt;
    const ThroughputSample sample{
        round_.open_seconds / round_.seconds, round_.receiving_seconds / round_.seconds,
        static_cast<double>(round_.bytes) / round_.seconds,
        static_cast<double>(round_.relayed_bytes) / round_.seconds,
        static_cast<double>(round_.backlog_bytes) /
            static_cast<double>(std::max<std::uint64_t>(1, round_.bytes))};
    round_ = {};
    return sample;
  }
  void restart(TimePoint now) {
    round_ = {};
    counted_until_ = now;
  }

 private:
  struct Round {
    double seconds = 0, open_seconds = 0, receiving_seconds = 0;
    std::uint64_t bytes = 0, relayed_bytes = 0, backlog_bytes = 0;
  };

  [[nodiscard]] bool is_counting() const { return (are_requests_short_ ? open_ : receiving_) > 0; }
  void advance(TimePoint now) {
    const double seconds = is_counting() ? to_seconds(now - counted_until_) : 0;
    counted_until_ = now;
    round_.seconds += seconds;
    round_.open_seconds += seconds * open_;
    round_.receiving_seconds += seconds * receiving_;
  }

  const ConcurrencyTuning& tuning_;
  Round round_;
  TimePoint counted_until_{};
  double open_ = 0, receiving_ = 0;
  bool are_requests_short_ = false;
};

}  // namespace waggle::transfer
