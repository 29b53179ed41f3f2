// Compares the progress of a blob's claims with what upstream delivers in total, to find the claims
// that are too slow. A part of ClaimTable.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/extent_claims.hpp"
#include "transfer/claims/wanter_table.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// Only reads the tables. Every `extent` argument must be claimed.
class ClaimRates {
 public:
  /// All arguments must outlive the object.
  ClaimRates(const ClaimRateTuning& tuning, const ExtentClaims& claims, const WanterTable& wanters)
      : tuning_(tuning), claims_(claims), wanters_(wanters) {}

  /// Advances the measurement of the total rate.
  void measure(TimePoint now);
  /// The best recent rate of all fetchers together [bytes/s]; 0: unknown.
  [[nodiscard]] double total_rate() const { return std::ranges::max(total_rates_); }
  /// What the node fetches [bytes/s], or total_rate() while its claims are too young to tell.
  [[nodiscard]] double rate_of(TimePoint now, const NodeId& node) const;
  /// The rate of each fetcher if all shared upstream equally [bytes/s]; 0: unknown.
  [[nodiscard]] double fair_rate() const;
  /// Returns the slow claim that would take longest. This verdict revokes the claim, so it rests on
  /// the best of several measurements. @pre ExtentClaims::sample() was just called
  /// @param only_first  considers only the lowest claim, on which readers are blocked, and only if
  ///                    its node receives the whole blob slowly
  [[nodiscard]] std::optional<ExtentIndex> slowest(TimePoint now, bool only_first) const;

 private:
  using Claim = ExtentClaims::Claim;

  /// The time for `bytes` at the fair rate [s]; 0: unknown.
  [[nodiscard]] double fair_seconds(std::uint64_t bytes) const;
  /// How long a claim must be observed before its rate counts.
  [[nodiscard]] Duration measure_time() const;
  [[nodiscard]] std::uint64_t remaining_bytes(ExtentIndex extent) const;
  /// In bytes per second; unset while it is too early to tell.
  [[nodiscard]] std::optional<double> best_rate(TimePoint now, const Claim& claim) const;
  /// What the claim's node fetches of its other claims [bytes/s].
  [[nodiscard]] double rate_beside(TimePoint now, ExtentIndex extent) const;
  /// The time for the extent's remainder at `rate` [s], if that is far above the fair time.
  [[nodiscard]] std::optional<double> slow_seconds(ExtentIndex extent, double rate) const;

  const ClaimRateTuning& tuning_;
  const ExtentClaims& claims_;
  const WanterTable& wanters_;
  /// Of the last windows, newest first [bytes/s]. Older ones would miss that other blobs share the
  /// host.
  std::array<double, 5> total_rates_{};
  std::optional<TimePoint> window_began_;
  std::uint64_t window_began_at_bytes_ = 0;
};

}  // namespace waggle::transfer
