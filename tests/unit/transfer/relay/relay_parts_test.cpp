// The parts that receive, forward and repair a swarm's stripes.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/relay_table") {
  TEST_CASE("an attestation that comes before the first stripe is attached to the chunk") {
    SwarmRig rig;
    RelayTable& relays = rig.state.relays;
    const CrecMessage message = rig.crec_from(2, 5);
    relays.buffers().attest(ChunkIndex{5}, crec_of(message), message.blocks);
    REQUIRE(relays.begin_arriving(rig.now, ChunkIndex{5}));
    CHECK(relays.buffers().download(ChunkIndex{5})->crec.value().hash == message.hash);
    CHECK(relays.arriving().at(ChunkIndex{5}).blocks == message.blocks);
  }

  TEST_CASE("a chunk is pull-only after four failures, or after one without known blocks") {
    SwarmRig rig;
    RelayTable& relays = rig.state.relays;
    for (int i = 0; i < 3; ++i) relays.buffers().count_failure(ChunkIndex{5}, true);
    CHECK(!relays.buffers().is_pull_only(ChunkIndex{5}));
    relays.buffers().count_failure(ChunkIndex{5}, true);
    relays.buffers().count_failure(ChunkIndex{6}, false);
    CHECK(!relays.begin_arriving(rig.now, ChunkIndex{5}));
    CHECK(!relays.begin_arriving(rig.now, ChunkIndex{6}));
  }

  TEST_CASE("relayed chunks leave some of the node's buffers to pulls") {
    SwarmRig rig;
    RelayTable& relays = rig.state.relays;
    const auto others = rig.context.buffered_bytes.take(160 * limits::MiB - SwarmRig::chunk_bytes);
    CHECK(relays.begin_arriving(rig.now, ChunkIndex{5}));
    CHECK(!relays.begin_arriving(rig.now, ChunkIndex{6}));
  }
}

TEST_SUITE("transfer/relay_timer") {
  TEST_CASE(
      "an announced chunk is awaited for a beat while stripes flow, and a fifth when none do") {
    SwarmRig rig;
    RelayTimer& timer = rig.relay.timer;
    rig.add_wanter(2);
    timer.chunk_announced(rig.now, ChunkIndex{5});
    CHECK(timer.expects_stripes(rig.now + 199ms, ChunkIndex{5}));
    CHECK(!timer.expects_stripes(rig.now + 200ms, ChunkIndex{5}));
    timer.stripe_seen(rig.now + 950ms);
    CHECK(timer.expects_stripes(rig.now + 999ms, ChunkIndex{5}));
    CHECK(!timer.expects_stripes(rig.now + 1s, ChunkIndex{5}));
  }

  TEST_CASE("with wide stripes only chunks before the first of them count as missed") {
    SwarmRig rig;
    RelayTimer& timer = rig.relay.timer;
    rig.add_wanter(2);
    for (const std::uint32_t chunk : {1, 5}) {
      timer.chunk_announced(rig.now, ChunkIndex{chunk});
      rig.store(chunk + 2);
    }
    timer.stripe_announced(rig.now, ChunkIndex{3}, block_bytes);
    CHECK(!timer.expects_stripes(rig.now, ChunkIndex{5}));
    timer.stripe_announced(rig.now, ChunkIndex{3}, SwarmRig::chunk_bytes);
    CHECK(!timer.expects_stripes(rig.now, ChunkIndex{1}));
    CHECK(timer.expects_stripes(rig.now + 1500ms, ChunkIndex{5}));
  }

  TEST_CASE("the grace period is three times the measured lag") {
    SwarmRig rig;
    RelayTimer& timer = rig.relay.timer;
    rig.add_wanter(2);
    timer.chunk_announced(rig.now, ChunkIndex{5});
    rig.announce(2, 5, 0);
    timer.chunk_finished(rig.now + 600ms, ChunkIndex{5});
    timer.stripe_seen(rig.now + 600ms);
    CHECK(timer.grace(rig.now + 600ms) == 1800ms);
  }

  TEST_CASE("in a cold pull a lazy reader starves after 250 ms and another after two seconds") {
    SwarmRig rig;
    RelayTimer& timer = rig.relay.timer;
    rig.store(0);
    rig.add_reader(5, true);
    rig.add_reader(6);
    CHECK(!timer.starves_reader(rig.now + 249ms, ChunkIndex{5}));
    CHECK(timer.starves_reader(rig.now + 250ms, ChunkIndex{5}));
    CHECK(!timer.starves_reader(rig.now + 1999ms, ChunkIndex{6}));
    CHECK(timer.starves_reader(rig.now + 2s, ChunkIndex{6}));
  }
}

TEST_SUITE("transfer/relay_topology") {
  TEST_CASE("a holder is skipped, and a hop without a session is dialled and goes to the end") {
    SwarmRig rig;
    RelayTopology& topology = rig.relay.topology;
    rig.add_seeder(2);
    rig.add_wanter(4);
    std::vector<ShortName> rest{SwarmRig::hop(2), SwarmRig::hop(3), SwarmRig::hop(4)};
    CHECK(topology.next_hop(rig.now, rest) == SessionId{4});
    CHECK(rest == std::vector{SwarmRig::hop(3)});
    CHECK(rig.emitted<EnsureSession>().at(0).node == SwarmRig::node(3));
  }

  TEST_CASE("a stripe waits 200 ms for a hop's session, which is dialled once") {
    SwarmRig rig;
    RelayTopology& topology = rig.relay.topology;
    CHECK(topology.awaits_session(rig.now, SwarmRig::hop(2)));
    CHECK(topology.awaits_session(rig.now + 199ms, SwarmRig::hop(2)));
    CHECK(!topology.awaits_session(rig.now + 200ms, SwarmRig::hop(2)));
    CHECK(rig.emitted<EnsureSession>().size() == 1);
  }

  TEST_CASE("a slow node is not given successors") {
    SwarmRig rig;
    RelayTopology& topology = rig.relay.topology;
    rig.state.candidates.apply_news(rig.now, {.slow = {SwarmRig::hop(2)}});
    for (const RelayBranch& branch :
         topology.split(rig.now, {SwarmRig::hop(2), SwarmRig::hop(3), SwarmRig::hop(4),
                                  SwarmRig::hop(5), SwarmRig::hop(6)})) {
      CHECK((branch.rest.size() == 1 || branch.rest.front() != SwarmRig::hop(2)));
    }
  }
}

TEST_SUITE("transfer/head_attestation") {
  TEST_CASE("readers get the head once, when both its attestation and its bytes are here") {
    SwarmRig rig;
    HeadAttestation& head = rig.relay.head;
    rig.add_wanter(2);
    CrecSubject subject = rig.proof.verifier.subject(ChunkIndex{0});
    subject.is_head = true;
    const Crec crec = Crec::make(identity_of(2), subject, SwarmRig::blocks()[0]);
    REQUIRE(head.accept(rig.now, SwarmRig::node(2),
                        {rig.tag, subject.size, crec.hash, crec.signer, crec.signature, {}}));
    rig.announce(2, 0, 0);
    head.release_to_readers();
    CHECK(rig.emitted<HeadReady>().empty());
    rig.relay_from(2, 0, 1);
    CHECK(rig.emitted<HeadReady>().size() == 1);
  }

  TEST_CASE("a chunk's attestation does not pass for the head's") {
    SwarmRig rig;
    HeadAttestation& head = rig.relay.head;
    const CrecMessage crec = rig.crec_from(2, 0);
    CHECK(!head.accept(rig.now, SwarmRig::node(2),
                       {rig.tag, crec.size, crec.hash, crec.signer, crec.signature, {}}));
    CHECK(!head.is_current());
  }
}

TEST_SUITE("transfer/vouch_queue") {
  TEST_CASE("one vouch names a hop's unmixed stripes, and waits for the flush") {
    SwarmRig rig;
    VouchQueue& vouches = rig.relay.vouches;
    rig.add_reader(0);
    rig.add_wanter(2);
    RelayedChunk relayed = rig.state.relays.new_entry(ChunkIndex{5});
    relayed.blocks = SwarmRig::blocks();
    for (const std::size_t i : {0, 1, 3})
      relayed.stripes[i].branches.push_back({.rest = {}, .to = SessionId{2}});
    relayed.stripes[1].is_mixed = true;
    vouches.add(ChunkIndex{5}, relayed);
    vouches.add(ChunkIndex{5}, relayed);
    CHECK(rig.sent<RelayVouchMessage>().empty());
    vouches.flush();
    REQUIRE(rig.sent<RelayVouchMessage>(2).size() == 1);
    CHECK(rig.sent<RelayVouchMessage>(2)[0].stripes == 0b1001);
  }
}

TEST_SUITE("transfer/relay_forwarder") {
  TEST_CASE("an incomplete stripe leaves in whole frames only") {
    SwarmRig rig;
    RelayForwarder& forwarder = rig.relay.forwarder;
    rig.add_wanter(2);
    RelayedChunk relayed = rig.state.relays.new_entry(ChunkIndex{5});
    relayed.stripes[1].branches.push_back({.rest = {SwarmRig::hop(2)}, .to = {}});
    relayed.stripes[1].received = 2 * frame_bytes - 1;
    forwarder.forward(rig.now, ChunkIndex{5}, 1, relayed);
    CHECK(rig.sent<RelayMessage>(2).at(0).offset == block_bytes);
    CHECK(rig.emitted<SendBlock>().size() == 1);
    relayed.stripes[1].received = block_bytes;
    forwarder.forward(rig.now, ChunkIndex{5}, 1, relayed);
    CHECK(rig.emitted<SendBlock>().size() == 4);
  }

  TEST_CASE("on a fast link a stripe leaves as one frame") {
    SwarmRig rig;
    for (const std::uint64_t n : {2, 3}) rig.add_wanter(n);
    Session& next = *rig.context.sessions.find(SessionId{3});
    rig.context.sessions.relay_sent(rig.now - 100ms, next, 0);
    rig.context.sessions.relay_sent(rig.now, next, 12 * limits::MiB);
    rig.relay_from(2, 5, 1, {SwarmRig::hop(3)});
    REQUIRE(rig.emitted<SendBlock>().size() == 1);
    CHECK(rig.emitted<SendBlock>()[0].length == block_bytes);
  }

  TEST_CASE("a stripe that found no room leaves as soon as the session has drained") {
    SwarmRig rig;
    for (const std::uint64_t n : {2, 3}) rig.add_wanter(n);
    Session& next = *rig.context.sessions.find(SessionId{3});
    rig.context.sessions.relay_queued(rig.now, next, limits::MiB);
    rig.relay_from(2, 5, 1, {SwarmRig::hop(3)});
    for (const std::size_t frames : {0, 4}) {
      rig.context.sessions.relay_sent(rig.now, next, limits::MiB / 4);
      rig.relay.forwarder.resume_if_drained(rig.now);
      CHECK(rig.emitted<SendBlock>().size() == frames);
    }
  }

  TEST_CASE("the successor of a stalled hop gets the stripe from its beginning") {
    SwarmRig rig;
    RelayForwarder& forwarder = rig.relay.forwarder;
    for (const std::uint64_t n : {2, 3, 4}) rig.add_wanter(n);
    rig.relay_from(2, 5, 1, {SwarmRig::hop(3)});
    rig.state.relays.find_arriving(ChunkIndex{5})->stripes[0].branches.at(0).rest = {
        SwarmRig::hop(4)};
    rig.clear_outputs();
    forwarder.reroute(rig.now, SessionId{3}, std::nullopt);
    REQUIRE(rig.emitted<SendBlock>().size() == 4);
    CHECK(rig.emitted<SendBlock>()[0].session == SessionId{4});
    CHECK(rig.emitted<SendBlock>()[0].offset == 0);
  }
}

TEST_SUITE("transfer/repair_scheduler") {
  TEST_CASE("only the missing stripes are requested, after the grace period") {
    SwarmRig rig;
    RepairScheduler& repairs = rig.relay.repairs;
    rig.add_seeder(2);
    rig.adopt_list(2);
    rig.add_wanter(3);
    rig.relay_from(3, 5, 3);
    repairs.schedule(rig.now + 199ms);
    CHECK(rig.sent<RequestMessage>().empty());
    repairs.schedule(rig.now + 200ms);
    REQUIRE(rig.sent<RequestMessage>(2).size() == 1);
    CHECK(rig.sent<RequestMessage>(2)[0].offset == 3 * block_bytes);
    SUBCASE("and after a timeout the next repair has twice as long") {
      RelayedChunk& relayed = *rig.state.relays.find_arriving(ChunkIndex{5});
      repairs.expire(rig.now + 1200ms, ChunkIndex{5}, relayed);
      CHECK(rig.sent<CancelMessage>(2).size() == 1);
      repairs.schedule(rig.now + 2s);
      CHECK(relayed.repair.value().deadline == rig.now + 4s);
    }
  }

  TEST_CASE("two chunks are repaired at a time") {
    SwarmRig rig;
    RepairScheduler& repairs = rig.relay.repairs;
    rig.add_seeder(2);
    rig.adopt_list(2);
    rig.add_wanter(3);
    for (const std::uint32_t chunk : {5, 6, 7}) rig.relay_from(3, chunk, 3);
    repairs.schedule(rig.now + 1s);
    CHECK(rig.sent<RequestMessage>().size() == 2);
  }
}

TEST_SUITE("transfer/stripe_receiver") {
  TEST_CASE("frames are taken in order and only from the session that announced the stripe") {
    SwarmRig rig;
    StripeReceiver& stripes = rig.relay.stripes;
    rig.add_wanter(2);
    rig.announce(2, 5, 0);
    CHECK(!stripes.on_relayed(rig.now, SessionId{3}, rig.frame(5, 0)));
    CHECK(!stripes.on_relayed(rig.now, SessionId{2}, rig.frame(5, 1)));
    CHECK(stripes.on_relayed(rig.now, SessionId{2}, rig.frame(5, 0)));
    CHECK(!stripes.on_relayed(rig.now, SessionId{2}, rig.frame(5, 0)));
    CHECK(rig.context.out.stats().duplicate_blocks == 1);
  }

  TEST_CASE("a repair leaves the bytes that are here untouched") {
    SwarmRig rig;
    StripeReceiver& stripes = rig.relay.stripes;
    rig.add_wanter(2);
    rig.add_wanter(3);
    rig.announce(2, 5, 0);
    REQUIRE(stripes.on_relayed(rig.now, SessionId{2}, rig.frame(5, 0)));
    const BlockFrame block{rig.tag, ChunkIndex{5}, 0, block_bytes, false};
    CHECK(!stripes.on_repair(rig.now, SessionId{3}, block));
    rig.state.relays.find_arriving(ChunkIndex{5})->asked.insert(SessionId{3});
    CHECK(stripes.on_repair(rig.now, SessionId{3}, block).value().skip == frame_bytes);
    CHECK(rig.state.relays.buffers().download(ChunkIndex{5})->received.test(0));
  }
}

TEST_SUITE("transfer/relay_handler") {
  TEST_CASE("a later attempt at the claim discards the earlier one's bytes") {
    SwarmRig rig;
    RelayHandler& handler = rig.control.relay_handler;
    rig.add_wanter(2);
    rig.relay_from(2, 5, 1);
    handler.on_relay(rig.now, SessionId{2}, SwarmRig::node(2),
                     {rig.tag, ChunkIndex{5}, block_bytes, *rig.state.blob.size(), 9, {}, 2});
    CHECK(rig.emitted<DropBuffer>().size() == 1);
    CHECK(rig.state.relays.arriving().at(ChunkIndex{5}).stripes[0].received == 0);
  }

  TEST_CASE("only a valid attestation is forwarded and lets the chunk be verified") {
    SwarmRig rig;
    RelayHandler& handler = rig.control.relay_handler;
    rig.add_wanter(2);
    rig.add_wanter(3);
    rig.relay_from(2, 5);
    CrecMessage message = rig.crec_from(2, 6);
    message.chunk = ChunkIndex{5};
    message.next = {SwarmRig::hop(3)};
    handler.on_crec(rig.now, SwarmRig::node(2), message);
    CHECK(rig.sent<CrecMessage>().empty());
    message.signature = rig.crec_from(2, 5).signature;
    handler.on_crec(rig.now, SwarmRig::node(2), message);
    CHECK(rig.sent<CrecMessage>(3).size() == 1);
    CHECK(rig.emitted<VerifyChunk>().size() == 1);
  }
}

TEST_SUITE("transfer/relay_supervisor") {
  TEST_CASE("a silent chunk is abandoned after ten seconds unless a peer has it") {
    SwarmRig rig;
    RelaySupervisor& supervisor = rig.control.supervisor;
    rig.add_peer(2, {6});
    rig.relay_from(2, 5, 1);
    rig.relay_from(2, 6, 1);
    supervisor.tick(rig.now + 9999ms);
    CHECK(rig.state.relays.arriving().size() == 2);
    supervisor.tick(rig.now + 10s);
    CHECK(rig.state.assembler.is_unassigned(ChunkIndex{5}));
    CHECK(!rig.state.relays.arriving().contains(ChunkIndex{5}));
    CHECK(rig.state.relays.arriving().contains(ChunkIndex{6}));
  }
}
