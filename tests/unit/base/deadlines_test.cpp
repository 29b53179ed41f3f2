// Deadlines: the order of many keys' timers.
#include "base/deadlines.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace std::chrono_literals;

TEST_SUITE("base/deadlines") {
  TEST_CASE("a key has one deadline, which can move both ways or go") {
    Deadlines<int> deadlines;
    deadlines.set(1, TimePoint(5s));
    deadlines.set(2, TimePoint(3s));
    deadlines.set(3, TimePoint(3s));
    CHECK(deadlines.due(TimePoint(4s)) == std::vector{2, 3});
    deadlines.set(2, TimePoint(9s));
    deadlines.set(1, TimePoint(1s));
    CHECK(deadlines.due(TimePoint(9s)) == std::vector{1, 3, 2});
    deadlines.set(1, std::nullopt);
    deadlines.set(4, std::nullopt);
    CHECK(deadlines.next() == TimePoint(3s));
    CHECK(!deadlines.find(1));
    CHECK(deadlines.due(TimePoint(2s)).empty());
  }
}
