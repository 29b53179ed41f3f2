// The tables that ClaimRates and GrantPolicy read, for a blob of 256 MiB: 15 full extents and three
// short ones.
#pragma once

#include "transfer/claims/claim_rates.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer::test {

struct ClaimParts {
  ClaimParts() { claims.learn_size(16 * limits::extent_bytes, false); }

  static NodeId node(int number) { return {{static_cast<std::byte>(number)}}; }
  /// The node's first attempt at the extent has delivered `bytes`.
  void fetch(int number, std::uint32_t extent, std::uint64_t bytes) {
    REQUIRE(wanters.touch(now, node(number), 1) == WanterTable::Contact::accepted);
    REQUIRE(claims.progress(now, node(number), 1, {{ExtentIndex{extent}, 1}, bytes}));
  }
  /// Upstream has delivered this much in the last second, to a fetcher that has finished since.
  void set_total_rate(std::uint64_t bytes) {
    const TimePoint before = now - std::chrono::seconds(1);
    fetch(99, 9, 0);
    rates.measure(before - std::chrono::hours(1));
    rates.measure(before);
    fetch(99, 9, bytes);
    rates.measure(now);
    claims.complete(ExtentIndex{9});
  }

  TimePoint now{std::chrono::seconds(1000)};
  ClaimsTuning tuning;
  WanterTable wanters{tuning.wanters};
  ExtentClaims claims{tuning.expiry};
  ClaimRates rates{tuning.rates, claims, wanters};
};

}  // namespace waggle::transfer::test
