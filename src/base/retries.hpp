// The one rule for how long jobs, commands and running responses go on after their origin has
// failed. A core. Design: docs/internals/reads.md.
#pragma once

#include "base/backoff.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace waggle {

enum class Setback : std::uint8_t {
  refusal,    ///< 401, 403 or 404, which may be a stray answer of a proxy
  brief,      ///< nothing shows that the origin is alive, or that it is the cause
  passing,    ///< the origin is alive, but answers with an error or breaks off
  throttled,  ///< it has asked for a pause
};

class Retries {
 public:
  /// Without progress. huggingface_hub goes on for 23 s, and Azure's identity service can be away
  /// for 70 s.
  static constexpr Duration passing_max = std::chrono::seconds(75);
  /// Three of the Hub's rate-limit windows.
  static constexpr Duration throttled_max = std::chrono::minutes(15);

  /// @param brief  for Setback::brief
  explicit Retries(const BackoffPolicy& brief) : brief_(brief) {}

  /// The delay before the next attempt; nullopt: give up.
  /// @param asked  the pause that the origin has named, if any
  [[nodiscard]] std::optional<Duration> after(TimePoint now, Setback setback, Duration asked = {}) {
    switch (setback) {
      case Setback::refusal:
        if (std::exchange(was_refused_, true)) return std::nullopt;
        return delays.delay_min;
      case Setback::brief:
        if (brief_.is_exhausted()) return std::nullopt;
        return brief_.next_delay();
      case Setback::passing:
        if (!failing_since_) failing_since_ = now;
        if (now - *failing_since_ >= passing_max) return std::nullopt;
        return std::max(passing_.next_delay(), std::min(asked, delays.delay_max));
      case Setback::throttled:
        asked = std::max(asked, passing_.next_delay());
        throttled_ += asked;
        return throttled_ > throttled_max ? std::nullopt : std::optional(asked);
    }
    return std::nullopt;
  }
  /// An attempt has got further than all before it, so patience begins again.
  void note_progress() {
    brief_.reset();
    passing_.reset();
    failing_since_.reset();
    throttled_ = {};
    was_refused_ = false;
  }
  /// For how long the setbacks have been passing ones.
  [[nodiscard]] Duration failing_for(TimePoint now) const {
    return now - failing_since_.value_or(now);
  }

 private:
  static constexpr BackoffPolicy delays{std::chrono::milliseconds(100), std::chrono::seconds(2)};

  Backoff brief_;
  Backoff passing_{delays};
  std::optional<TimePoint> failing_since_;
  Duration throttled_{};
  bool was_refused_ = false;
};

}  // namespace waggle
