// The parts that hold a swarm's blob, readers and progress, and that drive its life cycle.
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/swarm.hpp"
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/blob_state") {
  TEST_CASE("have_bytes counts a short last chunk by its length") {
    SwarmRig rig({.size = 8 * SwarmRig::chunk_bytes + 100});
    BlobState& blob = rig.state.blob;
    blob.add_chunk(ChunkIndex{0}, ChunkSource::upstream);
    CHECK(!blob.has_foreign_chunks());
    blob.add_chunk(ChunkIndex{8}, ChunkSource::peer);
    CHECK(blob.has_foreign_chunks());
    CHECK(!blob.add_chunk(ChunkIndex{8}, ChunkSource::peer));
    CHECK(blob.have_bytes() == SwarmRig::chunk_bytes + 100);
  }

  TEST_CASE("only the answer for the newest file opens it") {
    SwarmRig rig;
    BlobState& blob = rig.state.blob;
    blob.create_file();
    blob.create_file();
    CHECK(!blob.file_answered(true));
    CHECK(blob.have_map().chunks.size() == 0);
    CHECK(blob.file_answered(true));
    CHECK(blob.have_map().chunks.size() == 128);
  }

  TEST_CASE("each digest mismatch lowers the trust by one step and stops the offers") {
    SwarmRig rig;
    BlobState& blob = rig.state.blob;
    CHECK(blob.may_offer());
    blob.lower_trust();
    CHECK(!blob.may_offer());
    CHECK(!blob.trusts_only_own_fetches());
    blob.lower_trust();
    CHECK(blob.trusts_only_own_fetches());
  }
}

TEST_SUITE("transfer/swarm_mode") {
  TEST_CASE("a mode is a fixed suffix of the origin and leaves the scope as it is") {
    CHECK(with_mode("r @a", SwarmMode::normal) == "r @a");
    CHECK(with_mode("r @a", SwarmMode::transient) == "r @a transient");
    CHECK(with_mode("r @a", SwarmMode::recovery) == "r @a again");
    for (const SwarmMode mode : {SwarmMode::normal, SwarmMode::transient, SwarmMode::recovery}) {
      const std::string origin = with_mode("r @a", mode);
      CHECK(mode_of(origin) == mode);
      CHECK(scope_of(origin) == "a");
    }
  }
}

TEST_SUITE("transfer/reader_set") {
  TEST_CASE("readers in one chunk share a window, and a reader at the end has none") {
    SwarmRig rig;
    ReaderSet& readers = rig.state.readers;
    rig.add_reader(9);
    rig.add_reader(9);
    rig.add_reader(3);
    rig.add_reader(128);
    REQUIRE(readers.picker().windows().size() == 2);
    CHECK(readers.picker().windows()[0].first == 3);
    CHECK(readers.awaits(ChunkIndex{9}));
    CHECK(!readers.awaits(ChunkIndex{10}));
    CHECK(readers.lowest_offset() == 3 * SwarmRig::chunk_bytes);
  }

  TEST_CASE("unverified blocks do not end a reader's wait") {
    SwarmRig rig;
    ReaderSet& readers = rig.state.readers;
    rig.add_reader(3);
    readers.note_progress(rig.now + 900ms, ChunkIndex{3}, false);
    CHECK(!readers.has_waited(rig.now + 999ms, 1s));
    CHECK(readers.has_waited(rig.now + 1s, 1s));
  }
}

TEST_SUITE("transfer/transfer_progress") {
  TEST_CASE("the beat is the time of 12 MiB, between 50 ms and a second") {
    const auto beat_at = [](std::uint64_t mib_per_second) {
      SwarmRig rig;
      rig.state.progress.add_received(rig.now, 0);
      rig.state.progress.add_received(rig.now + 1s, mib_per_second * limits::MiB);
      return to_seconds(rig.state.progress.beat());
    };
    CHECK(beat_at(0) == 1);
    CHECK(beat_at(3) == 1);
    CHECK(beat_at(120) == doctest::Approx(0.1));
    CHECK(beat_at(1200) == doctest::Approx(0.05));
  }

  TEST_CASE("a wrong chunk takes back the progress of its blocks") {
    SwarmRig rig;
    TransferProgress& progress = rig.state.progress;
    rig.add_reader(2);
    progress.chunk_stored(rig.now + 1s, ChunkIndex{1}, ChunkSource::peer);
    progress.block_arrived(rig.now + 2s, ChunkIndex{2});
    CHECK(progress.last_from_peer() == rig.now + 2s);
    progress.roll_back();
    CHECK(progress.last() == rig.now + 1s);
    CHECK(progress.last_from_peer() == rig.now + 1s);
    CHECK(rig.state.readers.all().begin()->second.waiting_since == rig.now);
  }

  TEST_CASE(
      "a request may take four times its expected time, and at least the configured minimum") {
    SwarmRig rig;
    TransferProgress& progress = rig.state.progress;
    RateMeter rate;
    rate.add(1000, 1s);
    CHECK(progress.request_timeout(rate, 2000) == 8s);
    CHECK(progress.request_timeout(rate, 1) == 1s);
  }
}

TEST_SUITE("transfer/pending_work") {
  TEST_CASE("a peer that is woken twice is returned once") {
    SwarmRig rig;
    PendingWork& work = rig.state.work;
    work.wake_peer(SwarmRig::node(2));
    work.wake_peer(SwarmRig::node(2));
    CHECK(work.take_woken_peers() == std::vector{SwarmRig::node(2)});
    CHECK(work.take_woken_peers().empty());
  }
}

TEST_SUITE("transfer/blob_lifecycle") {
  TEST_CASE("a second hint is ignored, and the origin's size restarts the blob") {
    SwarmRig rig;
    BlobLifecycle& lifecycle = rig.control.lifecycle;
    rig.add_peer(2);
    rig.store(0);
    const FetchId fetch = rig.fetch(1, 9);
    rig.clear_outputs();
    lifecycle.hint_size(rig.now, 5 * limits::MiB);
    CHECK(rig.context.out.queued().empty());
    lifecycle.confirm_size(rig.now, 5 * limits::MiB);
    CHECK(rig.state.blob.have() == Bitfield(20));
    CHECK(rig.emitted<CancelFetch>().at(0).fetch == fetch);
    CHECK(rig.emitted<CloseBlob>().at(0).discard);
    CHECK(rig.emitted<CreateBlob>().at(0).size == 5 * limits::MiB);
    CHECK(rig.sent<StateMessage>(2).size() == 1);
  }

  TEST_CASE("a failure closes once") {
    SwarmRig rig;
    BlobLifecycle& lifecycle = rig.control.lifecycle;
    rig.add_peer(2, {4});
    REQUIRE(rig.state.arriving.begin(rig.now, ChunkIndex{4}));
    lifecycle.fail(rig.now, SwarmError::unreachable);
    lifecycle.fail(rig.now, SwarmError::not_found);
    CHECK(rig.emitted<SwarmFailed>().size() == 1);
    CHECK(rig.sent<CloseMessage>(2).size() == 1);
  }

  TEST_CASE("the parts of a swarm return what they took, and its file is kept for a resume") {
    SwarmRig rig;
    rig.add_peer(2, {4});
    {
      ExchangeContext& context = rig.context;
      StateLayer state(context, SwarmId{2}, {rig.key.digest, "https://other:443"}, rig.now);
      ProofLayer proof(context, state);
      PieceLayer pieces(context, state, proof);
      OriginLayer origin(context, state, pieces);
      PullLayer pull(context, state, proof, pieces);
      ControlLayer control(context, state, proof, pieces, origin, pull);
      control.lifecycle.hint_size(rig.now, 32 * limits::MiB);
      state.blob.file_answered(true);
      REQUIRE(state.arriving.begin(rig.now, ChunkIndex{3}));
      state.assembler.start(rig.now, SessionId{2}, SwarmRig::node(2), ChunkIndex{4}, rig.now + 1s)
          .slots = context.out.send_request(
          rig.now, SessionId{2}, {state.blob.tag(), ChunkIndex{4}, 0, block_bytes, false});
      state.held.want(rig.now, {.demand = 1});
      origin.requests.permits().resize(rig.now, 2);
      origin.requests.start(rig.now, FetchKind::claimed, ExtentIndex{0}, {8, 12});
      REQUIRE(rig.used_slots(2) > 0);
      rig.clear_outputs();
    }
    CHECK(rig.used_slots(2) == 0);
    CHECK(rig.context.buffered_bytes.count() == 0);
    CHECK(rig.claims.want_count() == 0);
    CHECK(rig.claims.permit_count() == 0);
    CHECK(rig.context.origins.place_count() == 0);
    CHECK(rig.context.routes.size() == 1);  // the rig's own swarm
    CHECK(rig.emitted<CancelFetch>().size() == 1);
    CHECK(!std::get<CloseBlob>(rig.context.out.queued().back()).discard);
  }
}

TEST_SUITE("transfer/chunk_intake") {
  TEST_CASE("a verified chunk is acknowledged to its sender and canceled at its other source") {
    SwarmRig rig;
    ChunkIntake& intake = rig.control.intake;
    rig.add_seeder(2);
    rig.add_peer(3, {5});
    rig.adopt_list(2);
    rig.download_from(2, 5);
    rig.proof.verifier.submit(SessionId{2}, ChunkIndex{5});
    rig.state.assembler.start(rig.now, SessionId{3}, SwarmRig::node(3), ChunkIndex{5},
                              rig.now + 1s);
    const auto download = rig.state.assembler.take_submitted(SessionId{2}, ChunkIndex{5});
    intake.verified(rig.now, ChunkIndex{5}, SessionId{2}, download.value(), {});
    CHECK(rig.emitted<ChunkReady>().at(0).source == ChunkSource::peer);
    CHECK(rig.sent<HaveMessage>(2).size() == 1);
    CHECK(rig.sent<CancelMessage>(3).size() == 1);
    CHECK(rig.context.buffered_bytes.count() == 0);
  }

  TEST_CASE("a verdict for a chunk that was not submitted changes nothing") {
    SwarmRig rig;
    rig.add_peer(2, {5});
    rig.download_from(2, 5);
    CHECK(!rig.state.assembler.take_submitted(SessionId{2}, ChunkIndex{5}));
    CHECK(rig.state.assembler.find(SessionId{2}, ChunkIndex{5}) != nullptr);
  }
}

TEST_SUITE("transfer/failure_detector") {
  TEST_CASE(
      "a missing blob fails after a second without other sources, and after eight with a holder") {
    SwarmRig rig;
    FailureDetector& failures = rig.control.failures;
    rig.state.upstream.mark_not_found();
    CHECK(!failures.check_progress(rig.now + 999ms));
    CHECK(failures.check_progress(rig.now + 1s) == SwarmError::not_found);
    rig.state.candidates.add(SwarmRig::node(2), true);
    CHECK(!failures.check_progress(rig.now + 7s));
    CHECK(failures.check_progress(rig.now + 8s) == SwarmError::not_found);
  }

  TEST_CASE("a refused node that has every chunk waits for its hash") {
    SwarmRig rig;
    rig.state.upstream.mark_unauthorized();
    for (std::uint32_t i = 1; i < rig.state.blob.layout().chunk_count(); ++i)
      rig.state.blob.add_chunk(ChunkIndex{i}, ChunkSource::peer);
    CHECK(rig.control.failures.check_progress(rig.now + 1min) == SwarmError::unauthorized);
    rig.state.blob.add_chunk(ChunkIndex{0}, ChunkSource::peer);
    CHECK(!rig.control.failures.check_progress(rig.now + 1min));
  }

  TEST_CASE("a refused node is locked out only if no running request covers its reader") {
    SwarmRig rig;
    FailureDetector& failures = rig.control.failures;
    rig.add_reader(3);
    const FetchId fetch = rig.fetch(0, 8);
    rig.state.upstream.mark_unauthorized();
    CHECK(!failures.is_locked_out());
    rig.origin.requests.cancel(rig.now, fetch);
    CHECK(failures.is_locked_out());
  }
}

TEST_SUITE("transfer/swarm_messages") {
  TEST_CASE("an OPEN gives the size unless its sender is banned") {
    SwarmRig rig({.size = std::nullopt});
    Swarm swarm(rig.context, SwarmId{2}, rig.key, rig.now);
    rig.add_wanter(2);
    rig.add_wanter(3);
    rig.context.bans.score(rig.now, SwarmRig::node(2), PeerScores::wrong_bytes);
    swarm.handle(rig.now, SessionId{2}, SwarmRig::node(2),
                 OpenMessage{rig.tag, rig.key.digest, rig.key.origin, limits::MiB, {}});
    CHECK(!swarm.state().blob.size());
    swarm.handle(rig.now, SessionId{3}, SwarmRig::node(3),
                 OpenMessage{rig.tag, rig.key.digest, rig.key.origin, 2 * limits::MiB, {}});
    CHECK(swarm.state().blob.size() == 2 * limits::MiB);
  }

  TEST_CASE("the answer to an OPEN does not repeat a size that was learned from it") {
    SwarmRig rig({.size = std::nullopt});
    Swarm swarm(rig.context, SwarmId{2}, rig.key, rig.now);
    rig.add_wanter(2);
    swarm.handle(rig.now, SessionId{2}, SwarmRig::node(2),
                 OpenMessage{rig.tag, rig.key.digest, rig.key.origin, limits::MiB, {true, {}}});
    CHECK(!rig.sent<StateMessage>(2).at(0).size);
    CHECK(swarm.state().peers.availability().complete() == 1);
  }
}

TEST_SUITE("transfer/output_queue") {
  TEST_CASE("a request takes a slot of its session for as long as it is kept") {
    SwarmRig rig;
    rig.add_wanter(2);
    const RequestMessage request{rig.tag, ChunkIndex{0}, 0, 1, false};
    Tally::Share slot = rig.context.out.send_request(rig.now, SessionId{2}, request);
    CHECK(rig.used_slots(2) == 1);
    slot = {};
    CHECK(rig.used_slots(2) == 0);
  }

  TEST_CASE("a peer with too many unsent blocks is told BUSY") {
    SwarmRig rig({.config = {.reports_sent_blocks = true}});
    OutputQueue& out = rig.context.out;
    rig.add_wanter(2);
    const RequestMessage request{rig.tag, ChunkIndex{0}, 0, block_bytes, false};
    for (std::size_t i = 0; i < limits::requests_per_peer_max; ++i)
      REQUIRE(out.admit_request(rig.now, SessionId{2}, request, SwarmRig::chunk_bytes));
    CHECK(!out.admit_request(rig.now, SessionId{2}, request, SwarmRig::chunk_bytes));
    CHECK(rig.sent<BusyMessage>(2).size() == 1);
  }
}
