// The delays and the retry limit of Backoff.
#include "base/backoff.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace std::chrono_literals;

TEST_SUITE("base/backoff") {
  TEST_CASE("the delay doubles up to its maximum") {
    Backoff backoff({.delay_min = 2s, .delay_max = 9s});
    for (const Duration expected : {2s, 4s, 8s, 9s, 9s}) CHECK(backoff.next_delay() == expected);
  }

  TEST_CASE("a delay without a maximum does not overflow") {
    Backoff backoff({.delay_min = 1s});
    while (backoff.retry_count() < 100) REQUIRE(backoff.next_delay() >= 1s);
    CHECK(backoff.next_delay() == Duration::max());
    CHECK(!backoff.is_exhausted());
  }

  TEST_CASE("the retries run out, and a reset restores them and the first delay") {
    Backoff backoff({.delay_min = 1s, .retries_max = 2});
    backoff.next_delay();
    CHECK(!backoff.is_exhausted());
    backoff.next_delay();
    CHECK(backoff.is_exhausted());
    backoff.reset();
    CHECK(!backoff.is_exhausted());
    CHECK(backoff.next_delay() == 1s);
  }
}
