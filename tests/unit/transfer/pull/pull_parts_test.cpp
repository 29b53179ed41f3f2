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

TEST_SUITE("transfer/chunk_selector") {
  TEST_CASE("a seeder of unknown rate is asked for two chunks at a time") {
    SwarmRig rig;
    const SwarmPeer& seeder = rig.add_seeder(2);
    for (std::uint32_t chunk = 0; chunk < 2; ++chunk) {
      CHECK(rig.pull.selector.has_room(seeder));
      rig.state.assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{chunk},
                                rig.now + 1s);
    }
    CHECK(!rig.pull.selector.has_room(seeder));
  }

  TEST_CASE("in the endgame a chunk gets a second source after 200 ms") {
    SwarmRig rig({.size = limits::MiB});
    ChunkSelector& selector = rig.pull.selector;
    const SwarmPeer& seeder = rig.add_seeder(2);
    rig.adopt_list(2);
    rig.fetch(0, 4);
    for (std::uint32_t chunk = 0; chunk < 4; ++chunk) rig.make_pull_only(chunk);
    CHECK(!selector.pick(rig.now + 199ms, seeder));
    CHECK(selector.pick(rig.now + 200ms, seeder) == ChunkIndex{0});
  }
}

TEST_SUITE("transfer/pull_scheduler") {
  TEST_CASE("a full pipeline is refilled eight requests at a time") {
    SwarmRig rig({.size = 2 * limits::GiB});
    rig.add_peer(2, {0});
    rig.add_reader(0);
    rig.make_pull_only(0);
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
    rig.make_pull_only(3);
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
