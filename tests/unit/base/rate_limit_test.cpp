// A rate that several share.
#include "base/rate_limit.hpp"

#include <doctest/doctest.h>

#include <array>

using namespace waggle;
using namespace std::chrono_literals;

TEST_SUITE("base/rate_limit") {
  TEST_CASE("movers that take turns have the rate together, and each its part") {
    RateLimit limit(1'000'000);
    const TimePoint start{1h};
    std::array<TimePoint, 4> next{start, start, start, start};
    std::array<std::size_t, 4> moved{};
    for (auto now = start; now < start + 10s; now += 1ms) {
      for (std::size_t i = 0; i < next.size(); ++i) {
        if (next[i] > now) continue;
        next[i] = limit.spend(now, 16'384);
        moved[i] += 16'384;
      }
    }
    const std::size_t all = moved[0] + moved[1] + moved[2] + moved[3];
    CHECK(all <= 10'000'000 + 5 * 16'384 + 20'000);  // a step each, and what the rest before earned
    CHECK(all >= 9'900'000);
    for (const std::size_t part : moved) {
      CHECK(part >= all / 4 - 2 * 16'384);
      CHECK(part <= all / 4 + 2 * 16'384);
    }
  }

  TEST_CASE("no limit waits for nobody, and a limit may come and go") {
    RateLimit limit;
    const TimePoint start{1h};
    CHECK(limit.spend(start, 1'000'000'000) == start);
    limit.set(100'000);
    CHECK(limit.step() == 4096);
    CHECK(limit.spend(start, 102'000) == start + 1s);
    CHECK(limit.spend(start, 100'000) == start + 2s);
    CHECK(limit.is_binding(start + 2s));
    CHECK_FALSE(limit.is_binding(start + 3s));
    limit.set(0);
    CHECK_FALSE(limit.is_binding(start));
    CHECK(limit.spend(start, 1'000'000'000) == start);
    limit.set(100'000);
    CHECK(limit.spend(start, 102'000) == start + 1s);  // the debt of before is forgotten
  }
}
