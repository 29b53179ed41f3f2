// Zone groups, probes, and the ways of stripes and requests across a border.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/zones") {
  TEST_CASE("zones without a holder join one whose holders are idle") {
    ZonePlan needy(0, ZonePlan::Mode::grouped), served(1, ZonePlan::Mode::grouped);
    for (std::uint64_t salt = 0; salt < 8; ++salt) {
      needy.update({1, 2}, {1, 3}, salt);
      served.update({1, 2}, {0, 3}, salt);
      CHECK(needy.supplier() == Zone{2});
      CHECK(needy.is_in_group(3));
      CHECK_FALSE(needy.is_in_group(1));
      CHECK_FALSE(served.is_in_group(0));
      CHECK_FALSE(served.reaches(2, true));
      CHECK(needy.holder_scope() != served.holder_scope());
    }
    served.set_mode(ZonePlan::Mode::open);
    CHECK(served.reaches(2, true));
  }

  TEST_CASE("a zone is slow after three probes in a row have outrun it") {
    ZoneProbe probe(default_swarm_tuning.zones);
    const TimePoint now{};
    for (const std::uint64_t from_zone : {10U, 10U, 100U, 10U, 10U, 10U}) {
      CHECK_FALSE(probe.is_zone_slow(now));
      probe.begin(now);
      probe.received(100 + from_zone);
      probe.end(now, 100);
    }
    CHECK(probe.is_zone_slow(now));
    CHECK_FALSE(probe.is_zone_slow(now + 30s));
  }

  TEST_CASE("a hop sends one copy out of its zone, whatever the order of the list") {
    SwarmRig rig;
    std::vector<ShortName> hops;
    for (std::uint64_t n = 2; n <= 9; ++n) {
      rig.view.zones[SwarmRig::node(n)] = n % 3;
      rig.add_wanter(n);
      hops.push_back(SwarmRig::hop(n));
    }
    rig.add_wanter(12);
    rig.relay_from(12, 0, 1, hops);
    CHECK(rig.sent<RelayMessage>().size() == 4);
    for (const std::uint64_t near : {3U, 6U, 9U})
      CHECK(rig.sent<RelayMessage>(near).at(0).next.empty());
    CHECK(rig.sent<RelayMessage>(2).at(0).next.size() == 4);
  }

  TEST_CASE("a chunk that a neighbour has is requested elsewhere only when the download stalls") {
    SwarmRig rig;
    rig.view.zones[SwarmRig::node(3)] = 1;
    rig.add_peer(2, {5});
    const SwarmPeer& far = rig.add_peer(3, {5});
    CHECK_FALSE(rig.relay.border.admits(rig.now, far, ChunkIndex{5}));
    CHECK(rig.relay.border.admits(rig.now + 1s, far, ChunkIndex{5}));
  }
}
