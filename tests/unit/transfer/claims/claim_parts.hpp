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
  /// Upstream has delivered this much in the last second.
  void set_total_rate(std::uint64_t bytes) {
    pace.update(now - std::chrono::seconds(1), 0, false);
    pace.update(now, bytes, false);
  }

  TimePoint now{std::chrono::seconds(1000)};
  ClaimsTuning tuning;
  WanterTable wanters{tuning.wanters};
  ExtentClaims claims{tuning.expiry};
  ClaimPace pace{1};
  ClaimRates rates{tuning.rates, claims, wanters, pace};
};

}  // namespace waggle::transfer::test
