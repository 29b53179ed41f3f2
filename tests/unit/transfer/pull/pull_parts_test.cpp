// The parts that request chunks and blocks from peers, and that serve their requests.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/chunk_assembler") {
  TEST_CASE(
      "a late download frees its chunk and its slots, and keeps its buffer until it is dropped") {
    SwarmRig rig;
    ChunkAssembler& assembler = rig.state.assembler;
    rig.add_peer(2, {5});
    assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{5}, rig.now + 1s);
    CHECK(assembler.send_requests(rig.now, SessionId{2}, true));
    CHECK(rig.used_slots(2) == 4);
    assembler.make_late(SessionId{2}, ChunkIndex{5});
    CHECK(rig.used_slots(2) == 0);
    CHECK(assembler.is_unassigned(ChunkIndex{5}));
    CHECK(assembler.node_buffered_bytes() == SwarmRig::chunk_bytes);
    assembler.drop(SessionId{2}, ChunkIndex{5});
    CHECK(assembler.node_buffered_bytes() == 0);
    CHECK(rig.emitted<DropBuffer>().size() == 1);
  }

  TEST_CASE("a chunk that is being hashed outlives its session") {
    SwarmRig rig;
    ChunkAssembler& assembler = rig.state.assembler;
    rig.add_peer(2, {5, 6});
    rig.download_from(2, 5).submitted = true;
    rig.download_from(2, 6);
    assembler.drop_session(SessionId{2});
    CHECK(assembler.downloads().chunks_of(SessionId{2}) == std::vector{ChunkIndex{5}});
    assembler.check_invariants();
  }
}

TEST_SUITE("transfer/seeding_policy") {
  TEST_CASE("a blob is striped with more than two wanters per holder, unless it is being fetched") {
    SwarmRig rig;
    SeedingPolicy& seeding = rig.relay.seeding;
    rig.add_seeder(2);
    rig.add_wanter(3);
    rig.add_wanter(4);
    CHECK(!seeding.is_striped());
    rig.add_wanter(5);
    CHECK(seeding.takes_share());
    CHECK(seeding.taker_count() == 4);
    rig.store(0);
    CHECK(!seeding.is_striped());
  }

  TEST_CASE("silence counts after two seconds at first, and after one once stripes have come") {
    SwarmRig rig;
    SeedingPolicy& seeding = rig.relay.seeding;
    CHECK(!seeding.is_quiet(rig.now));
    CHECK(!seeding.is_quiet(rig.now + 1999ms));
    CHECK(seeding.is_quiet(rig.now + 2s));
    rig.relay.timer.stripe_seen(rig.now + 2s);
    CHECK(!seeding.is_quiet(rig.now + 2999ms));
    CHECK(seeding.is_quiet(rig.now + 3s));
  }
}

TEST_SUITE("transfer/block_requests") {
  TEST_CASE("a block is requested in four frames and is open until the last has come") {
    SwarmRig rig;
    BlockRequests& blocks = rig.pull.blocks;
    REQUIRE(blocks.request(rig.now, rig.add_seeder(2), ChunkIndex{5}, 1));
    CHECK(rig.sent<RequestMessage>(2).at(3).offset == block_bytes + 3 * frame_bytes);
    CHECK(!blocks.frame_received(rig.now, SessionId{2}, rig.frame(5, 0, false)));
    for (std::uint32_t number = 4; number < 8; ++number) {
      CHECK(blocks.is_requested(ChunkIndex{5}, 1));
      CHECK(blocks.frame_received(rig.now + 1ms, SessionId{2}, rig.frame(5, number, false)));
    }
    CHECK(!blocks.is_requested(ChunkIndex{5}, 1));
    CHECK(rig.used_slots(2) == 0);
  }

  TEST_CASE("a silent seeder is reported at its second timeout") {
    SwarmRig rig;
    BlockRequests& blocks = rig.pull.blocks;
    const SwarmPeer& seeder = rig.add_seeder(2);
    blocks.request(rig.now, seeder, ChunkIndex{5}, 0);
    CHECK(blocks.expire(rig.now + 4s).empty());
    CHECK(rig.used_slots(2) == 0);
    blocks.request(rig.now + 4s, seeder, ChunkIndex{5}, 0);
    CHECK(blocks.expire(rig.now + 7s).empty());
    CHECK(blocks.expire(rig.now + 8s) == std::vector{SwarmRig::node(2)});
  }
}

TEST_SUITE("transfer/seed_striper") {
  TEST_CASE("with four takers a node's share is the block at its rank in every chunk") {
    SwarmRig rig;
    SeedStriper& striper = rig.pull.striper;
    const SwarmPeer& seeder = rig.add_seeder(2);
    for (const std::uint64_t n : {3, 4, 5}) rig.add_wanter(n);
    const std::size_t rank = rig.state.candidates.row().rank();
    REQUIRE(striper.request_share(rig.now, seeder));
    CHECK(rig.pull.blocks.is_requested(ChunkIndex{0}, rank));
    CHECK(!striper.request_share(rig.now, seeder));  // one at a time while no rate is known
    rig.measure(2, block_bytes, 100ms);
    REQUIRE(striper.request_share(rig.now, seeder));
    CHECK(rig.pull.blocks.is_requested(ChunkIndex{1}, rank));
  }

  TEST_CASE("a large blob starts, once, with a block between 2 and 14 MiB") {
    SwarmRig rig;
    SeedStriper& striper = rig.pull.striper;
    const SwarmPeer& seeder = rig.add_seeder(2);
    REQUIRE(striper.request_random_block(rig.now, seeder));
    const std::uint32_t chunk = to_value(rig.sent<RequestMessage>(2).at(0).chunk);
    CHECK(chunk >= 8);
    CHECK(chunk < 56);
    CHECK(!striper.request_random_block(rig.now, seeder));
  }
}

TEST_SUITE("transfer/block_gatherer") {
  TEST_CASE("in a large cluster two peers get different blocks of the awaited chunk") {
    SwarmRig rig({.size = 64 * limits::MiB, .members = limits::small_cluster_max + 1});
    BlockGatherer& gatherer = rig.pull.gatherer;
    rig.add_reader(0);
    const SwarmPeer& first = rig.add_peer(2, {0});
    const SwarmPeer& second = rig.add_peer(3, {0});
    rig.now += 300ms;  // no stripe has come in the grace period
    gatherer.gather(rig.now, first);
    gatherer.gather(rig.now, second);
    CHECK(rig.sent<RequestMessage>(2).at(0).offset == 0);
    CHECK(rig.sent<RequestMessage>(3).at(0).offset == block_bytes);
    CHECK(rig.state.relays.arriving().at(ChunkIndex{0}).is_gathered);
  }

  TEST_CASE("a small cluster does not gather") {
    SwarmRig rig({.size = 64 * limits::MiB});
    BlockGatherer& gatherer = rig.pull.gatherer;
    rig.add_reader(0);
    const SwarmPeer& peer = rig.add_peer(2, {0});
    CHECK(!gatherer.gather(rig.now + 300ms, peer));
    CHECK(rig.sent<RequestMessage>().empty());
  }
}

TEST_SUITE("transfer/chunk_selector") {
  TEST_CASE("a sole seeder gets one chunk at a time for a third of a beat, and two afterwards") {
    SwarmRig rig;
    ChunkSelector& selector = rig.pull.selector;
    const SwarmPeer& seeder = rig.add_seeder(2);
    selector.begin(rig.now);
    rig.state.assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{0},
                              rig.now + 1s);
    CHECK(!selector.has_room(rig.now + 333ms, seeder));
    CHECK(selector.has_room(rig.now + 334ms, seeder));
    rig.state.assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{1},
                              rig.now + 1s);
    CHECK(!selector.has_room(rig.now + 334ms, seeder));
  }

  TEST_CASE("in the endgame a chunk gets a second source after 200 ms") {
    SwarmRig rig({.size = limits::MiB});
    ChunkSelector& selector = rig.pull.selector;
    const SwarmPeer& seeder = rig.add_seeder(2);
    rig.adopt_list(2);
    rig.fetch(0, 4);
    selector.begin(rig.now);
    CHECK(!selector.pick(rig.now + 199ms, seeder));
    CHECK(selector.pick(rig.now + 200ms, seeder) == ChunkIndex{0});
  }
}

TEST_SUITE("transfer/pull_scheduler") {
  TEST_CASE("a full pipeline is refilled eight requests at a time") {
    SwarmRig rig({.size = 2 * limits::GiB});
    rig.add_peer(2, {0});
    rig.add_reader(0);
    rig.now += 1s;  // no stripe has come
    rig.state.work.wake_peer(SwarmRig::node(2));
    rig.pull.pulls.run(rig.now, !rig.state.readers.empty());
    REQUIRE(rig.sent<RequestMessage>(2).size() == 32);
    for (std::uint32_t block = 0; block < 8; ++block) {
      REQUIRE(rig.pull.responses.on_block(
          rig.now, SessionId{2}, {rig.tag, ChunkIndex{0}, block * block_bytes, block_bytes},
          *rig.state.assembler.find(SessionId{2}, ChunkIndex{0})));
      rig.pull.pulls.run(rig.now, !rig.state.readers.empty());
      CHECK(rig.sent<RequestMessage>(2).size() == (block < 7 ? 32 : 40));
    }
  }

  TEST_CASE(
      "a woken peer is asked for all blocks of the reader's chunk, but only if there is a reader") {
    SwarmRig rig({.size = 2 * limits::MiB});
    PullScheduler& pulls = rig.pull.pulls;
    rig.add_seeder(2);
    rig.adopt_list(2);
    pulls.run(rig.now, !rig.state.readers.empty());
    CHECK(rig.sent<RequestMessage>().empty());
    rig.add_reader(3);
    pulls.run(rig.now, !rig.state.readers.empty());
    CHECK(rig.sent<RequestMessage>().empty());
    rig.state.work.wake_peer(SwarmRig::node(2));
    pulls.run(rig.now, !rig.state.readers.empty());
    const auto requests = rig.sent<RequestMessage>(2);
    CHECK(requests.size() == 4);
    for (const RequestMessage& request : requests) CHECK(request.chunk == ChunkIndex{3});
  }
}

TEST_SUITE("transfer/response_handler") {
  TEST_CASE("an overdue download frees its chunk first, and its buffer four seconds later") {
    SwarmRig rig;
    ResponseHandler& responses = rig.pull.responses;
    rig.add_peer(2, {5});
    rig.state.assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{5},
                              rig.now + 1s);
    responses.expire(rig.now + 1s);
    CHECK(rig.state.assembler.is_unassigned(ChunkIndex{5}));
    responses.expire(rig.now + 4999ms);
    CHECK(rig.emitted<DropBuffer>().empty());
    responses.expire(rig.now + 5s);
    CHECK(rig.emitted<DropBuffer>().size() == 1);
  }

  TEST_CASE("a REJECT for lack of a proof makes this node ask for the list") {
    SwarmRig rig;
    ResponseHandler& responses = rig.pull.responses;
    const SwarmPeer& peer = rig.add_peer(2, {5});
    responses.on_reject(rig.now, SessionId{2}, SwarmRig::node(2),
                        {rig.tag, ChunkIndex{5}, RejectReason::no_proof});
    CHECK(peer.unprovable.test(5));
    CHECK(rig.sent<GetMidstatesMessage>(2).size() == 1);
  }

  TEST_CASE("a chunk that rests on a banned signer alone is dropped") {
    SwarmRig rig;
    ResponseHandler& responses = rig.pull.responses;
    rig.add_peer(2, {5});
    rig.download_from(2, 5);
    rig.context.bans.score(rig.now, SwarmRig::node(3), PeerScores::wrong_bytes);
    responses.on_crec(rig.now, SessionId{2}, SwarmRig::node(2), rig.crec_from(3, 5));
    CHECK(rig.emitted<VerifyChunk>().empty());
    CHECK(rig.state.assembler.is_unassigned(ChunkIndex{5}));
  }
}

TEST_SUITE("transfer/shared_session") {
  TEST_CASE_FIXTURE(SwarmRig, "a request behind those of other blobs is late only after 6 s") {
    add_seeder(2);
    const Download& download =
        state.assembler.start(now, SessionId{2}, node(2), ChunkIndex{0}, now + 1s);
    for (int second = 1; second <= 6; ++second) {
      context.sessions.find(SessionId{2})->answered_at = now += 1s;
      pull.responses.expire(now);
      CHECK((download.state == Download::State::late) == (second == 6));
    }
  }

  TEST_CASE_FIXTURE(SwarmRig, "after BUSY, the requests that the peer has accepted are canceled") {
    add_seeder(2);
    state.assembler.start(now, SessionId{2}, node(2), ChunkIndex{0}, now + 1s);
    pull.responses.on_busy(now, SessionId{2}, node(2), {tag, 100});
    CHECK(sent<CancelMessage>(2).size() == 1);
  }
}

TEST_SUITE("transfer/request_server") {
  TEST_CASE("the first block of an unproven chunk follows its attestation") {
    SwarmRig rig;
    RequestServer& server = rig.pull.server;
    rig.add_peer(2);
    rig.store(5);
    server.on_request(rig.now, SessionId{2}, SwarmRig::node(2),
                      {rig.tag, ChunkIndex{5}, 0, block_bytes, false});
    server.on_request(rig.now, SessionId{2}, SwarmRig::node(2),
                      {rig.tag, ChunkIndex{5}, block_bytes, block_bytes, false});
    CHECK(rig.sent<CrecMessage>(2).size() == 1);
    CHECK(rig.emitted<SendBlock>().size() == 2);
  }

  TEST_CASE("missing chunks, bytes beyond a chunk and chunks without a proof are rejected") {
    SwarmRig rig;
    RequestServer& server = rig.pull.server;
    rig.add_peer(2);
    rig.store(5);
    rig.state.blob.add_chunk(ChunkIndex{6}, ChunkSource::local);
    server.on_request(rig.now, SessionId{2}, SwarmRig::node(2),
                      {rig.tag, ChunkIndex{4}, 0, 1, false});
    server.on_request(rig.now, SessionId{2}, SwarmRig::node(2),
                      {rig.tag, ChunkIndex{5}, SwarmRig::chunk_bytes - 1, 2, false});
    server.on_request(rig.now, SessionId{2}, SwarmRig::node(2),
                      {rig.tag, ChunkIndex{6}, 0, 1, false});
    const auto rejects = rig.sent<RejectMessage>(2);
    REQUIRE(rejects.size() == 3);
    CHECK(rejects[1].reason == RejectReason::not_found);
    CHECK(rejects[2].reason == RejectReason::no_proof);
    CHECK(rig.emitted<SendBlock>().empty());
  }
}
