// Learned rates: one peer's, an exponentially weighted mean over its finished chunks, and that of a
// whole flow of bytes.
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

/// The rate of a flow of bytes, without its long pauses. The faster the flow, the sooner it is
/// known.
class FlowMeter {
 public:
  FlowMeter() = default;
  explicit FlowMeter(const SwarmTuning::Rates& tuning) : tuning_(&tuning), rate_(tuning) {}

  void add(TimePoint now, std::uint64_t bytes) {
    total_ += bytes;
    if (since_) {
      const Duration measured = now - *since_;
      const bool is_full = total_ - total_then_ >= tuning_->sample_bytes;
      if (measured < (is_full ? tuning_->sample_min : tuning_->sample_max)) return;
      if (measured <= 2 * tuning_->sample_max) rate_.add(total_ - total_then_, measured);
    }
    since_ = now;
    total_then_ = total_;
  }
  /// All bytes so far.
  [[nodiscard]] std::uint64_t total() const { return total_; }
  /// As RateMeter::expected.
  [[nodiscard]] Duration expected(std::uint64_t bytes) const { return rate_.expected(bytes); }
  /// The bytes that flow in this time; zero before anything is known.
  [[nodiscard]] std::uint64_t bytes_in(Duration time) const {
    return static_cast<std::uint64_t>(rate_.rate().value_or(0) * to_seconds(time));
  }

 private:
  const SwarmTuning::Rates* tuning_ = &default_swarm_tuning.rates;
  RateMeter rate_;
  std::optional<TimePoint> since_;  ///< the start of the current sample
  std::uint64_t total_ = 0, total_then_ = 0;
};

}  // namespace waggle::transfer
