// The parts that choose a swarm's peers and track what they have.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/candidate_set") {
  TEST_CASE("the relay order holds the wanters, without this node, holders and dead ends") {
    SwarmRig rig;
    CandidateSet& candidates = rig.state.candidates;
    for (const std::uint64_t n : {1, 2, 3, 4}) candidates.add(SwarmRig::node(n), false);
    candidates.add(SwarmRig::node(3), true);
    candidates.add(SwarmRig::node(3), false);
    candidates.mark_dead_end(SwarmRig::node(4));
    REQUIRE(candidates.refresh_row().size() == 1);
    CHECK(candidates.row().others()[0] == SwarmRig::node(2));
  }

  TEST_CASE("one registrar's report of a slow node outlasts the others' news for 2.5 s") {
    SwarmRig rig;
    CandidateSet& candidates = rig.state.candidates;
    CHECK(candidates.apply_news(rig.now, {.slow = {SwarmRig::hop(2)}}) ==
          std::vector{SwarmRig::node(2)});
    CHECK(candidates.apply_news(rig.now + 2s, {.wanters = {SwarmRig::hop(2)}}).empty());
    CHECK(candidates.is_slow(SwarmRig::hop(2)));
    candidates.apply_news(rig.now + 2500ms, {.wanters = {SwarmRig::hop(2)}});
    CHECK(!candidates.is_slow(SwarmRig::hop(2)));
  }

  TEST_CASE("failed dials back off from one second to one minute") {
    SwarmRig rig;
    CandidateSet& candidates = rig.state.candidates;
    for (const Duration wait : {1s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
      candidates.dial_failed(rig.now, SwarmRig::node(2));
      CHECK(candidates.find(SwarmRig::node(2))->retry_at == rig.now + wait);
    }
  }
}

TEST_SUITE("transfer/peer_set") {
  TEST_CASE("availability follows the peers' chunks and ignores a peer of another size") {
    SwarmRig rig;
    PeerSet& peers = rig.state.peers;
    rig.add_peer(2, {5});
    rig.add_seeder(3);
    CHECK(peers.availability().count(ChunkIndex{5}) == 2);
    peers.chunk_rejected(SwarmRig::node(2), ChunkIndex{5}, RejectReason::not_found);
    CHECK(peers.availability().count(ChunkIndex{5}) == 1);
    peers.set_state(rig.now, SwarmRig::node(3), 1, {true, {}});
    peers.recount();
    CHECK(peers.availability().count(ChunkIndex{5}) == 0);
    peers.check_invariants();
  }

  TEST_CASE("a peer is slow below a quarter of the median rate") {
    SwarmRig rig;
    PeerSet& peers = rig.state.peers;
    for (const std::uint64_t n : {2, 3, 4, 5, 6}) rig.add_peer(n);
    for (const std::uint64_t n : {2, 3, 4}) rig.measure(n, 1000, 1s);
    rig.measure(5, 250, 1s);
    rig.measure(6, 249, 1s);
    CHECK(!peers.is_slow(*peers.find(SwarmRig::node(5))));
    CHECK(peers.is_slow(*peers.find(SwarmRig::node(6))));
  }
}

TEST_SUITE("transfer/chunk_sources") {
  TEST_CASE("a seeder is a source only once there is a midstate list") {
    SwarmRig rig;
    ChunkSources& sources = rig.relay.sources;
    const SwarmPeer& seeder = rig.add_seeder(2);
    CHECK(!sources.any_peer_has(rig.now, ChunkIndex{5}));
    CHECK(!sources.may_request(rig.now, seeder, ChunkIndex{5}));
    rig.adopt_list(2);
    CHECK(sources.any_peer_has(rig.now, ChunkIndex{5}));
    CHECK(sources.may_request(rig.now, seeder, ChunkIndex{5}));
    rig.proof.blame.suspect(ChunkIndex{5}, SwarmRig::node(2));
    CHECK(!sources.may_request(rig.now, seeder, ChunkIndex{5}));
  }

  TEST_CASE("holders fail after a second without progress, or at once if all refuse") {
    SwarmRig rig;
    ChunkSources& sources = rig.relay.sources;
    rig.add_seeder(2);
    CHECK(!sources.have_holders_failed(rig.now + 999ms));
    CHECK(sources.have_holders_failed(rig.now + 1s));
    rig.state.candidates.mark_dead_end(SwarmRig::node(2));
    CHECK(sources.have_holders_failed(rig.now));
  }
}

TEST_SUITE("transfer/have_batcher") {
  TEST_CASE("a batch of 16 MiB is announced at once") {
    SwarmRig rig;
    HaveBatcher& haves = rig.pull.haves;
    for (std::uint32_t chunk = 0; chunk < 63; ++chunk)
      haves.queue(rig.now, ChunkIndex{chunk}, ChunkSpread::everywhere, 100ms);
    CHECK(haves.deadline() == rig.now + 20ms);
    haves.queue(rig.now, ChunkIndex{63}, ChunkSpread::everywhere, 100ms);
    CHECK(haves.deadline() == rig.now);
  }

  TEST_CASE("a blob's last chunk is announced at once") {
    SwarmRig rig({.size = 20'000});
    rig.store(0);
    rig.pull.haves.queue(rig.now, ChunkIndex{0}, ChunkSpread::only_here, 1s);
    CHECK(rig.pull.haves.deadline() == rig.now);
  }

  TEST_CASE(
      "the earliest deadline of the queued chunks counts, and peers that have a chunk are not "
      "told") {
    SwarmRig rig;
    HaveBatcher& haves = rig.pull.haves;
    rig.add_peer(2, {1});
    haves.queue(rig.now, ChunkIndex{1}, ChunkSpread::everywhere, 1s);
    CHECK(haves.deadline() == rig.now + 200ms);
    haves.queue(rig.now, ChunkIndex{2}, ChunkSpread::partial, 1s);
    CHECK(haves.deadline() == rig.now + 10ms);
    haves.flush(rig.now + 10ms);
    CHECK(rig.sent<HaveMessage>(2).at(0).chunks == std::vector{ChunkIndex{2}});
  }

  TEST_CASE(
      "a chunk that only this node has goes to two peers first, and to all after two seconds") {
    SwarmRig rig;
    HaveBatcher& haves = rig.pull.haves;
    for (std::uint64_t n = 2; n <= 7; ++n) rig.add_peer(n);
    haves.queue(rig.now, ChunkIndex{1}, ChunkSpread::only_here, 1s);
    haves.flush(rig.now);
    CHECK(!rig.sent<HaveMessage>().empty());
    CHECK(rig.sent<HaveMessage>().size() <= 2);
    rig.clear_outputs();
    haves.broadcast_due(rig.now + 1999ms);
    CHECK(!haves.deadline());
    haves.broadcast_due(rig.now + 2s);
    haves.flush(rig.now + 2s);
    CHECK(rig.sent<HaveMessage>().size() == 6);
  }
}

TEST_SUITE("transfer/peer_connector") {
  TEST_CASE("holders and wanters get half of the places each") {
    SwarmRig rig({.members = 2 * limits::swarm_peers_out + 1});
    PeerConnector& connector = rig.pull.connector;
    for (std::uint64_t n = 2; n <= 2 * limits::swarm_peers_out + 1; ++n)
      rig.state.candidates.add(SwarmRig::node(n), n % 2 == 0);
    connector.fill(rig.now, false);
    const auto dials = rig.emitted<EnsureSession>();
    CHECK(dials.size() == limits::swarm_peers_out);
    const auto holders = std::ranges::count_if(dials, [&](const EnsureSession& dial) {
      return rig.state.candidates.holders().contains(dial.node);
    });
    CHECK(static_cast<std::size_t>(holders) == limits::swarm_peers_out / 2);
  }

  TEST_CASE("a peer that does not answer OPEN within five seconds is suspended for thirty") {
    SwarmRig rig;
    PeerConnector& connector = rig.pull.connector;
    rig.add_wanter(2);
    connector.fill(rig.now, false);
    REQUIRE(rig.sent<OpenMessage>(2).size() == 1);
    connector.replace_worst(rig.now + 4999ms);
    CHECK(rig.state.peers.all().size() == 1);
    connector.replace_worst(rig.now + 5s);
    CHECK(rig.state.peers.all().empty());
    CHECK(rig.state.candidates.find(SwarmRig::node(2))->retry_at == rig.now + 35s);
  }

  TEST_CASE("a peer that sent wrong bytes is still served, but its chunks do not count") {
    SwarmRig rig;
    PeerConnector& connector = rig.pull.connector;
    rig.add_peer(2, {5});
    rig.context.bans.score(rig.now, SwarmRig::node(2), PeerScores::wrong_bytes);
    connector.banned(rig.now, SwarmRig::node(2));
    CHECK(rig.state.peers.ready_count() == 1);
    CHECK(rig.state.peers.availability().count(ChunkIndex{5}) == 0);
  }
}

TEST_SUITE("transfer/peer_tracker") {
  TEST_CASE("a STATE without a chunk ends its download") {
    SwarmRig rig;
    PeerTracker& tracker = rig.pull.tracker;
    rig.add_peer(2, {5, 6});
    rig.download_from(2, 5);
    rig.download_from(2, 6);
    Bitfield have(128);
    have.set(6);
    REQUIRE(tracker.on_state(rig.now, SessionId{2}, SwarmRig::node(2),
                             {rig.tag, rig.state.blob.size(), {false, have}}) != nullptr);
    CHECK(rig.state.assembler.downloads().chunks_of(SessionId{2}) == std::vector{ChunkIndex{6}});
  }

  TEST_CASE("a HAVE counts once, and not beyond the blob's end or from another session") {
    SwarmRig rig;
    PeerTracker& tracker = rig.pull.tracker;
    rig.add_peer(2);
    tracker.on_have(rig.now, SessionId{2}, SwarmRig::node(2),
                    std::vector{ChunkIndex{5}, ChunkIndex{5}, ChunkIndex{128}});
    tracker.on_have(rig.now, SessionId{3}, SwarmRig::node(2), std::vector{ChunkIndex{6}});
    CHECK(rig.state.peers.availability().count(ChunkIndex{5}) == 1);
    CHECK(rig.state.peers.availability().count(ChunkIndex{6}) == 0);
    CHECK(rig.relay.timer.was_announced_within(rig.now, ChunkIndex{5}, 1ms));
  }
}
