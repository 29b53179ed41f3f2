// The kernel's queue follows a connection's rate.
#include "transfer/io/unsent_limit.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

TEST_SUITE("transfer/unsent_limit") {
  TEST_CASE("it holds at most 20 ms of a fast link, and returns to 32 KiB on a slow one") {
    const TcpTuning tuning;
    UnsentLimit unsent(tuning);
    TimePoint now{100s};
    int limit = tuning.unsent_bytes_max;
    const auto send_for_a_second = [&](std::size_t bytes_per_second) {
      for (int i = 0; i < 100; ++i)
        limit = unsent.written(now += 10ms, bytes_per_second / 100, true).value_or(limit);
      return limit;
    };
    CHECK(send_for_a_second(12'500'000) == 32 * 1024);
    CHECK(send_for_a_second(60'000'000) == 1024 * 1024);
    CHECK(send_for_a_second(10'000'000'000) == 2 * 1024 * 1024);
    CHECK(send_for_a_second(1'000'000) == 32 * 1024);
  }

  TEST_CASE("the limit is low at once while the session has further connections") {
    const TcpTuning tuning;
    UnsentLimit unsent(tuning);
    TimePoint now{100s};
    CHECK(!unsent.written(now, 0, true));
    CHECK(unsent.written(now += 1s, 24'000'000, true) == 256 * 1024);
    CHECK(unsent.written(now += 1ms, 24'000, false) == 32 * 1024);
    CHECK(!unsent.written(now += 1s, 24'000'000, false));
    CHECK(unsent.written(now += 1ms, 24'000, true) == 256 * 1024);
  }
}
