// Runs of adjacent ranges.
#include "base/read_runs.hpp"

#include <doctest/doctest.h>

TEST_SUITE("base/read_runs") {
  TEST_CASE("ranges join in any order, and bytes count once") {
    waggle::ReadRuns runs;
    CHECK(runs.add(100, 200) == 0);
    CHECK(runs.add(300, 400) == 0);
    CHECK(runs.add(200, 300) == 200);
    CHECK(runs.add(400, 450) == 350);
    CHECK(runs.add(100, 450) == 0);
    CHECK(runs.add(451, 461) == 0);
    CHECK(runs.bytes() == 360);
  }
}
