// Which claims count as slow. An extent has 16 MiB.
#include "unit/transfer/claims/claim_parts.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;
using limits::KiB;
using limits::MiB;
using test::ClaimParts;

TEST_SUITE("transfer/claim_rates") {
  TEST_CASE_FIXTURE(ClaimParts, "slow: the remainder takes four times the fair time plus 4 s") {
    for (const int i : {0, 1, 2}) fetch(i + 1, static_cast<std::uint32_t>(i), 0);
    now += 2s;
    fetch(1, 0, 2 * MiB);                             // 14 s remain; the threshold is 18 s
    fetch(2, 1, 1 * MiB);                             // 30 s remain; the threshold is 19 s
    fetch(3, 2, 128 * KiB);                           // less than a chunk in 2 s
    CHECK_FALSE(rates.is_slow(now, ExtentIndex{1}));  // the fair rate is unknown
    set_total_rate(12 * MiB);
    CHECK_FALSE(rates.is_slow(now, ExtentIndex{0}));
    CHECK(rates.is_slow(now, ExtentIndex{1}));
    CHECK_FALSE(rates.blocks_readers(now, ExtentIndex{1}));
    CHECK(rates.blocks_readers(now, ExtentIndex{2}));
    tuning.rates.slow_factor = 8;  // 34 s
    CHECK_FALSE(rates.is_slow(now, ExtentIndex{1}));
  }

  TEST_CASE_FIXTURE(ClaimParts, "the slowest claim is named after 4 s, unless it has no bytes") {
    for (const int i : {0, 1, 2}) fetch(i + 1, static_cast<std::uint32_t>(i), 0);
    claims.sample(now);
    now += 4s;
    fetch(1, 0, 1 * MiB);
    fetch(2, 1, 512 * KiB);
    set_total_rate(12 * MiB);
    CHECK_FALSE(rates.slowest(now - 1ms, false));
    CHECK(rates.slowest(now, false) == ExtentIndex{1});
    CHECK_FALSE(rates.slowest(now, true));  // the first claim's node is not slow
  }
}
