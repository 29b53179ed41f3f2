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
  TEST_CASE_FIXTURE(ClaimParts, "the fair rate is shared by fetchers, whatever claims they hold") {
    fetch(1, 0, 0);
    fetch(1, 1, 0);
    fetch(2, 2, 0);
    CHECK(rates.fair_rate() == 0);
    set_total_rate(12 * MiB);
    CHECK(rates.fair_rate() == 6.0 * MiB);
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
