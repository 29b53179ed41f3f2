// Learned rates: one peer's, an exponentially weighted mean over its finished chunks, and that at
// which bytes come from everybody.
#pragma once

#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

class RateMeter {
 public:
  RateMeter() = default;
  explicit RateMeter(const SwarmTuning::Rates& tuning) : tuning_(&tuning) {}

  /// `bytes` arrived while they were the peer's business for `elapsed`. Sockets are read in turns:
  /// what came in one is one measurement, together with the wait before it.
  void add(std::uint64_t bytes, Duration elapsed) {
    bytes_ += bytes;
    elapsed_ += elapsed;
    if (rate_ && elapsed_ < tuning_->sample_min) return;
    const double sample = static_cast<double>(bytes_) / std::max(to_seconds(elapsed_), 1e-6);
    rate_ = rate_ ? *rate_ + tuning_->weight * (sample - *rate_) : sample;
    bytes_ = 0;
    elapsed_ = Duration();
  }
  /// A timeout: what was learned is too good.
  void halve() {
    if (rate_) *rate_ /= 2;
  }
  /// [bytes/s]; nullopt before the first chunk.
  [[nodiscard]] std::optional<double> rate() const { return rate_; }
  /// How long `bytes` should take; zero before anything is known.
  [[nodiscard]] Duration expected(std::uint64_t bytes) const {
    constexpr double longest = 60;  // a learned rate near zero must not overflow Duration
    if (!rate_) return Duration::zero();
    return from_seconds(std::min(longest, static_cast<double>(bytes) / std::max(*rate_, 1.0)));
  }

 private:
  const SwarmTuning::Rates* tuning_ = &default_swarm_tuning.rates;
  std::optional<double> rate_;
  std::uint64_t bytes_ = 0;  ///< not measured yet
  Duration elapsed_{};
};

/// How fast bytes come from all peers and upstream together, over the seconds in which some did.
class ArrivalMeter {
 public:
  ArrivalMeter() = default;
  explicit ArrivalMeter(const SwarmTuning::Rates& tuning)
      : window_(tuning.arrival_window), rate_(tuning) {}

  /// @param total  all that have come so far
  void measure(TimePoint now, std::uint64_t total) {
    const Duration measured = now - since_;
    if (measured < window_) return;
    // A longer one began before the first bytes, or nobody wanted any meanwhile.
    if (total > total_ && measured <= 2 * window_) rate_.add(total - total_, measured);
    since_ = now;
    total_ = total;
  }
  /// As RateMeter::expected.
  [[nodiscard]] Duration expected(std::uint64_t bytes) const { return rate_.expected(bytes); }

 private:
  Duration window_ = default_swarm_tuning.rates.arrival_window;
  RateMeter rate_;
  TimePoint since_{};
  std::uint64_t total_ = 0;
};

}  // namespace waggle::transfer
