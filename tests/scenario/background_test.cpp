// A cluster with every background protocol on. `tests/sim/sim_background` plays larger ones.
#include "sim/background/background_world.hpp"

#include <doctest/doctest.h>

namespace waggle::sim::background_test {
namespace {

using namespace std::chrono_literals;
using Protocol = node::BackgroundTraffic::Protocol;

TEST_SUITE("scenario/background") {
  TEST_CASE("what an idle node sends does not grow with the cluster") {
    const TrafficRates small = BackgroundWorld(12, 1).measure({}, 60s, 60s);
    const TrafficRates large = BackgroundWorld(80, 1).measure({}, 60s, 60s);
    CHECK(large.wire_bytes_max <= 2000);
    CHECK(large.wire_bytes <= 1.6 * small.wire_bytes);
    double counted = 0;
    for (const TrafficRates::Rate& rate : large.protocols) counted += rate.bytes;
    CHECK(counted <= large.wire_bytes);
    CHECK(counted >= 0.7 * large.wire_bytes);
    for (const Protocol protocol :
         {Protocol::membership, Protocol::announcements, Protocol::name_records, Protocol::leases,
          Protocol::directory, Protocol::object_table})
      CHECK(large.of(protocol).packets > 0);
  }

  TEST_CASE("nodes test their links in turns, and read from their caches after a pause") {
    BackgroundWorld world(48, 2);
    CHECK(world.testers_max() <= 12);
    world.measure({}, 0s, 40s);
    CHECK(world.time_read(5) <= std::optional<Duration>(10ms));
    CHECK(world.time_read(6).has_value());
    CHECK(world.time_write(7) <= 20ms);
    const TrafficRates reading = world.measure({.reads = true}, 25s, 10s);
    CHECK(reading.wire_bytes_max <= 10'000);
    CHECK(reading.cached_share == 1);
  }
}

}  // namespace
}  // namespace waggle::sim::background_test
