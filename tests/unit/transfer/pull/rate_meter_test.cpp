// How fast bytes come: what counts as a second of it.
#include "transfer/pull/rate_meter.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

TEST_SUITE("transfer/rate_meter") {
  TEST_CASE("what is read from a socket in one turn does not make its peer look fast") {
    RateMeter peer;
    for (int turn = 0; turn < 20; ++turn) {
      peer.add(16'000, 10ms);
      for (int frame = 0; frame < 4; ++frame) peer.add(16'000, 0s);
    }
    CHECK(to_seconds(peer.expected(8'000'000)) == doctest::Approx(1).epsilon(0.05));
  }

  TEST_CASE("neither the time before the first bytes nor a pause makes a link look slow") {
    ArrivalMeter arrival;
    TimePoint now{1000s};
    arrival.measure(now, 1'000);
    CHECK(arrival.expected(1'000'000) == 0s);  // not known yet
    arrival.measure(now += 1s, 1'001'000);
    CHECK(arrival.expected(1'000'000) == 1s);
    arrival.measure(now += 60s, 2'001'000);
    CHECK(arrival.expected(1'000'000) == 1s);
  }
}
