// The parts that verify a swarm's chunks and its blob, and that assign blame.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <set>
#include <variant>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/peer_bans") {
  TEST_CASE("a ban is handed to the swarms once, and is the latest for ten minutes") {
    SwarmRig rig;
    PeerBans& bans = rig.context.bans;
    bans.score(rig.now, SwarmRig::node(2), PeerScores::malformed_frame);
    CHECK(!bans.has_unapplied());
    bans.score(rig.now, SwarmRig::node(3), PeerScores::wrong_bytes);
    bans.score(rig.now, SwarmRig::node(3), PeerScores::wrong_bytes);
    CHECK(bans.take_unapplied() == std::vector{SwarmRig::node(3)});
    CHECK(bans.latest(rig.now + 599s) == SwarmRig::node(3));
    CHECK(!bans.latest(rig.now + 600s));
  }
}

TEST_SUITE("transfer/blame_ledger") {
  TEST_CASE("a sole false signer is a liar; with two the origin was at fault") {
    SwarmRig rig;
    BlameLedger& blame = rig.proof.blame;
    const auto midstates = rig.list_from(2).part;
    const auto no_attestation = [](ChunkIndex) -> const ChunkHash* { return nullptr; };
    const auto dispute = [&](std::uint64_t n) {
      blame.dispute(ChunkIndex{5},
                    {chunk_hash(SwarmRig::blocks(1)), identity_of(n).public_key(), {}});
      blame.note_hash(ChunkIndex{5}, chunk_hash(SwarmRig::blocks()));
    };
    dispute(2);
    CHECK(blame.settle(midstates, no_attestation) == std::set{SwarmRig::node(2)});
    dispute(2);
    dispute(3);
    CHECK(blame.settle(midstates, no_attestation).empty());
  }

  TEST_CASE("an accused sender is a liar only if the link that it failed was true") {
    SwarmRig rig;
    BlameLedger& blame = rig.proof.blame;
    const auto truth = rig.list_from(2).part;
    const BlobLayout& layout = rig.state.blob.layout();
    blame.accuse(SwarmRig::node(2), ChunkIndex{5}, link_proof(truth, layout, ChunkIndex{5}));
    blame.accuse(SwarmRig::node(3), ChunkIndex{5},
                 link_proof(rig.list_from(2, 1).part, layout, ChunkIndex{5}));
    CHECK(blame.settle(truth, {}) == std::set{SwarmRig::node(2)});
  }
}

TEST_SUITE("transfer/piece_blame") {
  TEST_CASE("the sender of a wrong block is banned only if it claimed to have verified it") {
    for (const bool is_verified : {false, true}) {
      CAPTURE(is_verified);
      SwarmRig rig;
      PieceBlame blame(rig.state.blob, rig.proof.blame, rig.context.bans);
      const CrecMessage message = rig.crec_from(4, 5);
      const Crec truth{message.hash, message.signer, message.signature};
      const CellRun cells = cells_of(rig.state.blob.layout(), ChunkIndex{5});
      const Cell last_block = cells.end - block_cells;
      blame.record({cells.first, last_block}, SwarmRig::node(3), is_verified);
      blame.record_attestation(SwarmRig::node(2), message, true);
      blame.record({last_block, cells.end}, SwarmRig::node(2), is_verified);
      auto received = SwarmRig::blocks();
      received[3] = SwarmRig::blocks(1)[3];
      blame.chunk_failed(ChunkIndex{5}, received);
      (void)blame.chunk_proven(rig.now, ChunkIndex{5}, SwarmRig::blocks(), &truth);
      CHECK(rig.context.bans.is_banned(rig.now, SwarmRig::node(2)) == is_verified);
      CHECK((is_verified || blame.is_doubted(SwarmRig::node(2))));
      CHECK(!rig.context.bans.is_banned(rig.now, SwarmRig::node(3)));
      CHECK(!blame.is_doubted(SwarmRig::node(3)));
    }
  }
}

TEST_SUITE("transfer/midstate_list") {
  TEST_CASE("a list is accepted only on request and with a valid signature") {
    SwarmRig rig;
    MidstateList& list = rig.proof.list;
    const SwarmPeer& seeder = rig.add_seeder(2);
    CHECK(!list.add_part(rig.now, SessionId{2}, SwarmRig::node(2), rig.list_from(2)));
    list.request(rig.now, seeder);
    MidstatesMessage altered = rig.list_from(2);
    altered.part = rig.list_from(2, 1).part;
    CHECK(!list.add_part(rig.now, SessionId{2}, SwarmRig::node(2), altered));
    CHECK(list.add_part(rig.now, SessionId{2}, SwarmRig::node(2), rig.list_from(2)));
  }

  TEST_CASE("three failures without a success refuse the list, whoever signs it next") {
    SwarmRig rig;
    MidstateList& list = rig.proof.list;
    rig.add_seeder(2);
    rig.add_seeder(3);
    rig.adopt_list(2);
    list.chunk_failed(1);
    list.chunk_failed(1);
    CHECK(list.has_links());
    list.chunk_failed(1);
    CHECK(!list.has_links());
    rig.adopt_list(3);
    CHECK(!list.has_links());
    CHECK(list.settle(rig.list_from(2, 1).part) == std::set{SwarmRig::node(2)});
  }
}

TEST_SUITE("transfer/blob_prover") {
  TEST_CASE("the first peer in the blob's order leads, and is waited for one second") {
    SwarmRig rig({.config = {.hash_lanes = 4}});
    BlobProver& prover = rig.proof.prover;
    std::uint64_t first = 1;
    const auto place = [&](std::uint64_t n) { return rig.state.blob.turn_of(SwarmRig::node(n)); };
    for (std::uint64_t n = 2; n <= 12; ++n) {
      rig.add_peer(n);
      if (place(n) < place(first)) first = n;
    }
    REQUIRE(first != 1);
    prover.choose_leader(rig.now);
    prover.choose_leader(rig.now);
    CHECK(rig.sent<FollowMessage>().size() == 1);
    CHECK(rig.sent<FollowMessage>(first).size() == 1);
    for (std::uint32_t chunk = 0; chunk < 4; ++chunk) rig.store(chunk);
    prover.advance(rig.now);
    CHECK(rig.emitted<HashLink>().empty());
    CHECK(prover.deadline() == rig.now + 1s);
    SUBCASE("also if another peer leads meanwhile") {
      std::uint64_t earlier = 13;
      while (place(earlier) >= place(first)) ++earlier;
      rig.add_peer(earlier);
      prover.choose_leader(rig.now);
      CHECK(rig.sent<FollowMessage>(earlier).size() == 1);
      CHECK(prover.deadline() == rig.now + 1s);
    }
    prover.advance(rig.now + 1s);
    CHECK(rig.emitted<HashLink>().size() == 1);
  }
}

TEST_SUITE("transfer/chunk_verifier") {
  TEST_CASE("a complete chunk waits for a proof, and attestations do not count during recovery") {
    SwarmRig rig;
    ChunkVerifier& verifier = rig.proof.verifier;
    rig.add_seeder(2);
    const CrecMessage message = rig.crec_from(2, 5);
    Download& download = rig.download_from(2, 5);
    verifier.submit(SessionId{2}, ChunkIndex{5});
    rig.state.blob.lower_trust();
    download.crec = Crec{message.hash, message.signer, message.signature};
    verifier.submit(SessionId{2}, ChunkIndex{5});
    CHECK(rig.emitted<VerifyChunk>().empty());
    rig.adopt_list(2);
    CHECK(std::holds_alternative<LinkProof>(rig.emitted<VerifyChunk>().at(0).proof));
  }

  TEST_CASE("bytes that fail a list ban its prover, and only set another sender aside") {
    SwarmRig rig;
    ChunkVerifier& verifier = rig.proof.verifier;
    rig.add_seeder(2);
    rig.adopt_list(2);
    verifier.blame_sender(
        rig.now, ChunkIndex{5},
        {.node = SwarmRig::node(3), .proof = *rig.proof.list.link_of(ChunkIndex{5})}, {});
    verifier.blame_sender(
        rig.now, ChunkIndex{6},
        {.node = SwarmRig::node(2), .proof = *rig.proof.list.link_of(ChunkIndex{6})}, {});
    CHECK(rig.context.bans.take_unapplied() == std::vector{SwarmRig::node(2)});
    CHECK(rig.proof.blame.is_set_aside(rig.now + 29s, SwarmRig::node(3)));
    CHECK(!rig.proof.blame.is_set_aside(rig.now + 30s, SwarmRig::node(3)));
  }
}

TEST_SUITE("transfer/mismatch_handler") {
  TEST_CASE("a contradictory attestation bans its signer and not its sender") {
    SwarmRig rig;
    MismatchHandler& mismatches = rig.control.mismatches;
    const CrecMessage message = rig.crec_from(3, 5);
    mismatches.attestation_contradicts(
        rig.now, ChunkIndex{5},
        {.node = SwarmRig::node(2), .crec = Crec{message.hash, message.signer, message.signature}});
    CHECK(rig.context.bans.take_unapplied() == std::vector{SwarmRig::node(3)});
  }
}

TEST_SUITE("transfer/proof_supervisor") {
  TEST_CASE(
      "a wrong digest starts recovery, and a second one from the origin's own bytes fails the "
      "swarm") {
    SwarmRig rig({.size = 1000});
    ProofSupervisor& proofs = rig.control.proofs;
    const auto finish_with_wrong_digest = [&] {
      rig.store(0);
      proofs.advance(rig.now);
      proofs.link_hashed(rig.now, ChunkIndex{0}, std::nullopt, sha256_of(as_bytes("other")));
    };
    finish_with_wrong_digest();
    CHECK(rig.state.blob.is_recovering());
    CHECK(rig.state.blob.have().none());
    CHECK(rig.emitted<SwarmFailed>().empty());
    finish_with_wrong_digest();
    CHECK(rig.emitted<SwarmFailed>().at(0).error == SwarmError::bad_upstream);
    CHECK(rig.emitted<SwarmProven>().empty());
  }

  TEST_CASE("chunks that rest on a banned prover's list are discarded") {
    SwarmRig rig;
    ProofSupervisor& proofs = rig.control.proofs;
    rig.add_seeder(2);
    rig.adopt_list(2);
    rig.proof.list.chunk_passed(ChunkIndex{5}, *rig.proof.list.link_of(ChunkIndex{5}));
    rig.state.blob.add_chunk(ChunkIndex{5}, ChunkSource::peer);
    proofs.node_banned(rig.now, SwarmRig::node(3));
    CHECK(rig.state.blob.has(ChunkIndex{5}));
    proofs.node_banned(rig.now, SwarmRig::node(2));
    CHECK(!rig.state.blob.has(ChunkIndex{5}));
    CHECK(rig.emitted<SwarmTainted>().size() == 1);
  }
}
