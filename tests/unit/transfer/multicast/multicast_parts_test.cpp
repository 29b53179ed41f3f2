// The parts that send and receive a swarm's stripes by multicast.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/multicast_group") {
  TEST_CASE("a sender is acknowledged every five seconds, and at once on a new session") {
    SwarmRig rig;
    MulticastGroup& group = rig.context.group;
    rig.add_wanter(2);
    group.acknowledge(rig.now, SwarmRig::node(2), rig.tag);
    group.acknowledge(rig.now + 4999ms, SwarmRig::node(2), rig.tag);
    CHECK(rig.sent<HearMessage>(2).size() == 1);
    group.acknowledge(rig.now + 5s, SwarmRig::node(2), rig.tag);
    CHECK(rig.sent<HearMessage>(2).size() == 2);
    rig.context.sessions.add(rig.now + 5s, SessionId{9}, SwarmRig::node(2));
    group.acknowledge(rig.now + 5s, SwarmRig::node(2), rig.tag);
    CHECK(rig.sent<HearMessage>(9).size() == 1);
  }

  TEST_CASE("a sender without a session is dialled once a second") {
    SwarmRig rig;
    MulticastGroup& group = rig.context.group;
    for (const Duration at : {0ms, 999ms, 1000ms})
      group.acknowledge(rig.now + at, SwarmRig::node(2), rig.tag);
    CHECK(rig.emitted<EnsureSession>().size() == 2);
  }
}

TEST_SUITE("transfer/multicast_channel") {
  TEST_CASE("the group is used for two listeners or more, and not while stripes come on sessions") {
    SwarmRig rig;
    MulticastChannel& multicast = rig.relay.multicast;
    rig.context.sessions.add(rig.now, group_session, NodeId{});
    rig.add_wanter(2);
    CHECK(!multicast.is_usable(rig.now));
    rig.add_wanter(3);
    CHECK(multicast.is_usable(rig.now));
    rig.announce(2, 5, 0);
    CHECK(!multicast.is_usable(rig.now));
  }

  TEST_CASE("a frame that two nodes lost is sent again once, and one that is not here never") {
    SwarmRig rig;
    MulticastChannel& multicast = rig.relay.multicast;
    rig.context.sessions.add(rig.now, group_session, NodeId{});
    rig.store(5);
    multicast.send(rig.now, {.session = group_session, .length = frame_bytes});
    rig.clear_outputs();
    multicast.on_lost(rig.now, SwarmRig::node(2), {rig.tag, ChunkIndex{5}, {3}});
    multicast.on_lost(rig.now, SwarmRig::node(3), {rig.tag, ChunkIndex{5}, {3}});
    multicast.on_lost(rig.now, SwarmRig::node(3), {rig.tag, ChunkIndex{6}, {0}});
    REQUIRE(rig.emitted<SendBlock>().size() == 1);
    CHECK(rig.emitted<SendBlock>()[0].offset == 3 * frame_bytes);
  }
}

TEST_SUITE("transfer/multicast_receiver") {
  TEST_CASE("the announcement of the next stripe shows which frames were lost") {
    SwarmRig rig;
    MulticastReceiver& receiver = rig.relay.multicast_receiver;
    rig.add_wanter(2);
    rig.context.group.heard(rig.now, SwarmRig::node(2));
    RelayMessage message{rig.tag, ChunkIndex{5}, 0, *rig.state.blob.size(), 7, {}};
    rig.control.relay_handler.on_relay(rig.now, group_session, SwarmRig::node(2), message);
    for (const std::uint32_t number : {0, 2})
      REQUIRE(rig.relay.stripes.on_relayed(rig.now, group_session, rig.frame(5, number)));
    message.offset = block_bytes;
    receiver.stripe_announced(SwarmRig::node(2), message);
    RelayedChunk& relayed = *rig.state.relays.find_arriving(ChunkIndex{5});
    CHECK(receiver.request_lost(rig.now, ChunkIndex{5}, relayed));
    CHECK(receiver.request_lost(rig.now + 399ms, ChunkIndex{5}, relayed));
    REQUIRE(rig.sent<LostMessage>(2).size() == 1);
    CHECK(rig.sent<LostMessage>(2)[0].frames == std::vector<std::uint32_t>{1, 3});
    // The sender has fallen silent, so peers are to be asked.
    CHECK(!receiver.request_lost(rig.now + 500ms, ChunkIndex{5}, relayed));
  }
}

TEST_SUITE("transfer/fetcher_probe") {
  TEST_CASE("a probe that adds little is held back, canceled and loses its claim") {
    SwarmRig rig;
    FetcherProbe& probe = rig.origin.probe;
    rig.relay.multicast.frame_heard(rig.now);
    CHECK(probe.blocks_claims(rig.now));
    probe.note_fetcher(rig.now, SwarmRig::node(2));
    const FetchId fetch = rig.fetch(0, 64);
    CHECK(probe.holds_back(rig.now, *rig.state.fetches.find(fetch), ChunkIndex{0}, 1000));
    rig.state.progress.add_received(rig.now, limits::MiB);
    probe.tick(rig.now + 150ms);
    CHECK(rig.emitted<CancelFetch>().size() == 1);
    CHECK(rig.state.held.owned().empty());
  }

  TEST_CASE("a probe that doubles the rate goes on") {
    SwarmRig rig;
    FetcherProbe& probe = rig.origin.probe;
    rig.relay.multicast.frame_heard(rig.now);
    probe.note_fetcher(rig.now, SwarmRig::node(2));
    const SwarmFetch& fetch = *rig.state.fetches.find(rig.fetch(0, 64));
    CHECK(probe.holds_back(rig.now, fetch, ChunkIndex{0}, 1000));
    rig.state.progress.add_received(rig.now, SwarmRig::chunk_bytes);
    CHECK(!probe.holds_back(rig.now + 100ms, fetch, ChunkIndex{0}, SwarmRig::chunk_bytes));
    CHECK(rig.emitted<CancelFetch>().empty());
  }
}
