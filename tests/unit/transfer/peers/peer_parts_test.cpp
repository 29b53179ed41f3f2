// The parts that choose a swarm's peers and track what they have.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/candidate_set") {
  TEST_CASE("this node is no candidate, and a holder is never demoted to a wanter") {
    SwarmRig rig;
    CandidateSet& candidates = rig.state.candidates;
    for (const std::uint64_t n : {1, 2, 3}) candidates.add(SwarmRig::node(n), false);
    candidates.add(SwarmRig::node(3), true);
    candidates.add(SwarmRig::node(3), false);
    CHECK(candidates.wanter_count() == 1);
    CHECK(candidates.holders() == std::set{SwarmRig::node(3)});
  }

  TEST_CASE("a short name in a registrar's news stands for a member, or for nobody") {
    SwarmRig rig;
    rig.state.candidates.apply_news(
        {.wanters = {short_name(SwarmRig::node(2)), short_name(SwarmRig::node(99))}});
    CHECK(rig.state.candidates.all().size() == 1);
    CHECK(rig.state.candidates.find(SwarmRig::node(2)) != nullptr);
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
    ChunkSources& sources = rig.pieces.sources;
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
    ChunkSources& sources = rig.pieces.sources;
    rig.add_seeder(2);
    CHECK(!sources.have_holders_failed(rig.now + 999ms));
    CHECK(sources.have_holders_failed(rig.now + 1s));
    rig.state.candidates.mark_dead_end(SwarmRig::node(2));
    CHECK(sources.have_holders_failed(rig.now));
  }
}

TEST_SUITE("transfer/have_batcher") {
  TEST_CASE("a blob's last chunk is announced at once") {
    SwarmRig rig({.size = 20'000});
    rig.store(0);
    rig.pull.haves.queue(rig.now, ChunkIndex{0}, false);
    CHECK(rig.pull.haves.deadline() == rig.now);
  }

  TEST_CASE("the first queued chunk sets the deadline, and peers that have a chunk are not told") {
    SwarmRig rig;
    HaveBatcher& haves = rig.pull.haves;
    rig.add_peer(2, {1});
    const TimePoint due = rig.now + rig.config.tuning.swarm.haves.beside_offers;
    haves.queue(rig.now, ChunkIndex{1}, false);
    haves.queue(rig.now + 1ms, ChunkIndex{2}, false);
    CHECK(haves.deadline() == due);
    haves.flush(due);
    CHECK(rig.sent<HaveMessage>(2).at(0).chunks == std::vector{ChunkIndex{2}});
  }
}

TEST_SUITE("transfer/peer_connector") {
  TEST_CASE("holders get a limited number of the places, and wanters the rest") {
    SwarmRig rig({.members = 2 * limits::swarm_peers_out + 1});
    PeerConnector& connector = rig.pull.connector;
    for (std::uint64_t n = 2; n <= 2 * limits::swarm_peers_out + 1; ++n)
      rig.state.candidates.add(SwarmRig::node(n), n % 2 == 0);
    connector.fill(rig.now);
    const auto dials = rig.emitted<EnsureSession>();
    CHECK(dials.size() == limits::swarm_peers_out);
    const auto holders = std::ranges::count_if(dials, [&](const EnsureSession& dial) {
      return rig.state.candidates.holders().contains(dial.node);
    });
    CHECK(static_cast<std::size_t>(holders) == limits::swarm_holders_max);
  }

  TEST_CASE("a peer that does not answer OPEN within five seconds is suspended for thirty") {
    SwarmRig rig;
    PeerConnector& connector = rig.pull.connector;
    rig.add_wanter(2);
    connector.fill(rig.now);
    REQUIRE(rig.sent<OpenMessage>(2).size() == 1);
    connector.drop_silent(rig.now + 4999ms);
    CHECK(rig.state.peers.all().size() == 1);
    connector.drop_silent(rig.now + 5s);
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
    tracker.on_have(SessionId{2}, SwarmRig::node(2),
                    std::vector{ChunkIndex{5}, ChunkIndex{5}, ChunkIndex{128}});
    tracker.on_have(SessionId{3}, SwarmRig::node(2), std::vector{ChunkIndex{6}});
    CHECK(rig.state.peers.availability().count(ChunkIndex{5}) == 1);
    CHECK(rig.state.peers.availability().count(ChunkIndex{6}) == 0);
  }
}
