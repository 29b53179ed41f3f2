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
    FlowMeter arrival;
    TimePoint now{1000s};
    arrival.add(now, 1'000);
    CHECK(arrival.expected(1'000'000) == 0s);  // not known yet
    arrival.add(now += 1s, 1'000'000);
    CHECK(arrival.expected(1'000'000) == 1s);
    arrival.add(now += 60s, 1'000'000);
    CHECK(arrival.expected(1'000'000) == 1s);
  }

  TEST_CASE("a fast flow is known after 4 MiB, but not from one turn of the sockets") {
    FlowMeter flow;
    const TimePoint now{1000s};
    flow.add(now, 0);
    flow.add(now + 1ms, 5'000'000);
    CHECK(flow.bytes_in(1s) == 0);
    flow.add(now + 10ms, 5'000'000);
    CHECK(static_cast<double>(flow.bytes_in(1s)) == doctest::Approx(1e9));
  }
}
