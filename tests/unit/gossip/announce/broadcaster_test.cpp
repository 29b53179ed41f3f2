// Broadcast modes, flush deadlines and relay batches.
#include "gossip/announce/broadcaster.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

struct BroadcasterFixture : ReplicaFixture {
  Broadcaster broadcaster{now, cluster_key(), node_id(0), BroadcastMode::automatic, outbox, stats};

  void add_members(std::uint64_t last) {
    for (std::uint64_t node = 1; node <= last; ++node) broadcaster.add_member(node_id(node));
  }
};

/// One record that is 4 ms old.
LogSlice slice_of(std::uint64_t node, std::uint64_t seq) {
  return {NodeRef{node_id(node)}, 1, seq, {Have{Id64{seq}}}, 4ms};
}

}  // namespace

TEST_SUITE("gossip/broadcaster") {
  TEST_CASE_FIXTURE(BroadcasterFixture, "the relay starts above 40 members and ends below 24") {
    add_members(39);
    CHECK(broadcaster.mode() == BroadcastMode::unicast);
    add_members(40);
    CHECK(broadcaster.mode() == BroadcastMode::relay);
    broadcaster.set_version(1);
    CHECK(broadcaster.mode() == BroadcastMode::unicast);
    broadcaster.set_version(2);
    for (std::uint64_t node = 40; node > 23; --node) broadcaster.remove_member(node_id(node));
    CHECK(broadcaster.mode() == BroadcastMode::relay);
    broadcaster.remove_member(node_id(23));
    CHECK(broadcaster.mode() == BroadcastMode::unicast);
  }

  TEST_CASE_FIXTURE(BroadcasterFixture, "a flush waits 20 ms, and 100 ms after the last batch") {
    broadcaster.schedule_flush(now);
    CHECK_FALSE(broadcaster.flush_deadline());  // there is no member to send to
    add_members(3);
    broadcaster.schedule_flush(now);
    broadcaster.schedule_flush(now + 10ms);
    CHECK(broadcaster.flush_deadline() == now + 20ms);

    now += 20ms;
    broadcaster.cancel_flush();
    Prng prng(1);
    broadcaster.publish_records(now, slice_of(0, 1), prng);
    CHECK(sent<Records>().size() == 3);
    broadcaster.schedule_flush(now);
    CHECK(broadcaster.flush_deadline() == now + 100ms);
    broadcaster.schedule_urgent_flush(now);
    CHECK(broadcaster.flush_deadline() == now + 20ms);
  }

  TEST_CASE_FIXTURE(BroadcasterFixture, "the relay merges consecutive slices and adds their wait") {
    add_members(1);
    broadcaster.relay(now, 1, slice_of(1, 1));
    broadcaster.relay(now + 10ms, 1, slice_of(1, 2));
    broadcaster.relay(now + 12ms, 1, slice_of(1, 9));
    CHECK(broadcaster.relay_deadline() == now + 50ms);
    now += 52ms;  // ages on the wire are multiples of 4 ms
    broadcaster.flush_relay(now);
    CHECK_FALSE(broadcaster.relay_deadline());
    const Records relayed = sent<Records>().at(0);
    CHECK(relayed.rows == 0);  // there is no third hop
    REQUIRE(relayed.logs.size() == 2);
    CHECK(relayed.logs[0].records.size() == 2);
    CHECK(relayed.logs[0].age == Duration(56ms));
    CHECK(relayed.logs[1].age == Duration(44ms));
  }
}
