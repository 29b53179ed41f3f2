// How long a node that shuts down keeps serving.
#include "node/system/drain_plan.hpp"

#include <doctest/doctest.h>

#include <chrono>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

TEST_SUITE("node/drain_plan") {
  TEST_CASE("readers are waited for only if no next process takes over the socket") {
    CHECK(drain_plan(false).finishes_readers);
    CHECK_FALSE(drain_plan(true).finishes_readers);
    // `waggle drain` promises an exit within 10 s.
    CHECK(ReaderWait::time_max + drain_plan(false).response_grace < 10s);
  }

  TEST_CASE("the wait survives a short pause between two ranges and ends after a long one") {
    ReaderWait wait(TimePoint{0ms});
    CHECK(wait.keep_waiting(TimePoint{180ms}, 0));
    CHECK(wait.keep_waiting(TimePoint{190ms}, 1));
    CHECK(wait.keep_waiting(TimePoint{389ms}, 0));
    CHECK_FALSE(wait.keep_waiting(TimePoint{390ms}, 0));
  }

  TEST_CASE("a client that never stops reading is waited for 7 s") {
    const TimePoint start{5s};
    ReaderWait wait(start);
    TimePoint now = start;
    while (now < start + 60s && wait.keep_waiting(now, 1)) now += ReaderWait::poll_interval;
    CHECK(now == start + 7s);
  }
}
