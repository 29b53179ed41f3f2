// The parts that claim extents and fetch them from the origin.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/origin_ledger") {
  TEST_CASE("an origin counts as down for 15 s, for swarms that have made no progress since") {
    SwarmRig rig;
    OriginLedger& origins = rig.context.origins;
    origins.mark_down(rig.now, "a");
    CHECK(origins.was_down(rig.now + 14s, "a", rig.now));
    CHECK(!origins.was_down(rig.now + 14s, "a", rig.now - 1s));
    CHECK(!origins.was_down(rig.now + 15s, "a", rig.now));
    CHECK(!origins.was_down(rig.now, "b", rig.now));
  }
}

TEST_SUITE("transfer/swarm_routes") {
  TEST_CASE("removing one swarm's fetch leaves another's") {
    SwarmRig rig;
    SwarmRoutes& routes = rig.context.routes;
    const FetchId first = routes.add_fetch(SwarmId{1});
    const FetchId second = routes.add_fetch(SwarmId{2});
    routes.remove_fetch(first);
    CHECK(routes.swarm_of(first) == nullptr);
    CHECK(*routes.swarm_of(second) == SwarmId{2});
  }
}

TEST_SUITE("transfer/fetch_table") {
  TEST_CASE(
      "a fetch covers its undelivered chunks until it is canceled, and a bypass is no extent's "
      "fetch") {
    SwarmRig rig;
    FetchTable& fetches = rig.state.fetches;
    const FetchId id = fetches.add({.kind = FetchKind::bypass, .first = 2, .next = 3, .end = 5});
    CHECK(!fetches.covers(2));
    CHECK(fetches.covers(4));
    CHECK(!fetches.covers(5));
    CHECK(fetches.is_fetching());
    CHECK(!fetches.is_fetching(ExtentIndex{0}));
    fetches.mark_canceled(id);
    CHECK(!fetches.covers(4));
  }
}

TEST_SUITE("transfer/upstream_status") {
  TEST_CASE("pauses double from 200 ms to 5 s, within a quarter, until a chunk is delivered") {
    SwarmRig rig;
    UpstreamStatus& upstream = rig.state.upstream;
    const auto fails_for = [&](Duration nominal, std::optional<Duration> retry_after = {}) {
      rig.now = std::max(rig.now, upstream.paused_until());
      upstream.failed(rig.now, retry_after);
      upstream.failed(rig.now, retry_after);  // a parallel request
      const Duration pause = upstream.paused_until() - rig.now;
      return pause >= nominal * 3 / 4 && pause <= nominal * 5 / 4;
    };
    for (const Duration nominal : {200ms, 400ms, 800ms, 1600ms, 3200ms, 5000ms, 5000ms})
      CHECK(fails_for(nominal));
    upstream.delivered(1);
    CHECK(fails_for(200ms));
    CHECK(fails_for(60s, 1h));
  }

  TEST_CASE("a new credential does not lift the configuration's ban on origin requests") {
    SwarmRig rig({.config = {.upstream_allowed = false}});
    UpstreamStatus& upstream = rig.state.upstream;
    upstream.forget_denials();
    CHECK(!upstream.is_usable(rig.now));
  }
}

TEST_SUITE("transfer/held_claims") {
  TEST_CASE("without readers only the extents that are being fetched are kept") {
    SwarmRig rig;
    HeldClaims& held = rig.state.held;
    rig.fetch(0, 64);
    held.own(ExtentIndex{1});
    CHECK(!held.next_missing());
    held.release_idle(rig.now);
    CHECK(held.owned() == std::set{ExtentIndex{0}});
    CHECK(held.next_missing() == ExtentIndex{1});
  }

  TEST_CASE("a node that streams the whole blob keeps its claim when the extent is complete") {
    SwarmRig rig;
    HeldClaims& held = rig.state.held;
    held.own(ExtentIndex{0});
    held.own(ExtentIndex{1});
    held.extent_completed(rig.now, ExtentIndex{1});
    rig.state.upstream.mark_without_ranges();
    held.extent_completed(rig.now, ExtentIndex{0});
    CHECK(held.owned() == std::set{ExtentIndex{0}});
  }

  TEST_CASE("recovery routes claims under another tag") {
    SwarmRig rig;
    HeldClaims& held = rig.state.held;
    held.use_recovery_key();
    CHECK(held.tag() != rig.tag);
    CHECK(rig.context.routes.claimants() == std::map<SwarmTag, SwarmId>{{held.tag(), SwarmId{1}}});
  }
}

TEST_SUITE("transfer/origin_requests") {
  TEST_CASE("a request ends at the blob's last byte, and a canceled one frees its chunks") {
    SwarmRig rig({.size = 8 * SwarmRig::chunk_bytes + 100});
    OriginRequests& requests = rig.origin.requests;
    requests.start(rig.now, FetchKind::claimed, ExtentIndex{0}, {7, 9});
    const StartFetch start = rig.emitted<StartFetch>().at(0);
    CHECK(start.offset == 7 * SwarmRig::chunk_bytes);
    CHECK(start.length == SwarmRig::chunk_bytes + 100);
    CHECK(!rig.state.assembler.is_unassigned(ChunkIndex{7}));
    requests.cancel(rig.now, start.fetch);
    requests.cancel(rig.now, start.fetch);
    CHECK(rig.emitted<CancelFetch>().size() == 1);
    CHECK(rig.state.assembler.is_unassigned(ChunkIndex{7}));
  }

  TEST_CASE("a chunk is not leased while its pieces are coming from another node") {
    SwarmRig rig;
    OriginRequests& requests = rig.origin.requests;
    REQUIRE(rig.state.arriving.begin(rig.now, ChunkIndex{5}));
    rig.state.arriving.add(rig.now, ChunkIndex{5}, 0, 1);
    CHECK(!requests.lease(rig.now + 249ms, {5, 6}));
    CHECK(requests.lease(rig.now + 250ms, {5, 6}));
  }
}

TEST_SUITE("transfer/extent_fetcher") {
  TEST_CASE("a request runs from the first chunk that no peer has to the first that is here") {
    SwarmRig rig;
    ExtentFetcher& extents = rig.origin.extents;
    rig.add_reader(0);
    rig.add_peer(2, {0, 1});
    rig.store(10);
    extents.granted(rig.now, ExtentIndex{0});
    extents.advance(rig.now);
    CHECK(rig.emitted<StartFetch>().at(0).offset == 2 * SwarmRig::chunk_bytes);
    CHECK(rig.emitted<StartFetch>().at(0).length == 8 * SwarmRig::chunk_bytes);
    SUBCASE("and starts again when that peer is gone") {
      rig.pull.connector.member_gone(SwarmRig::node(2));
      extents.refetch_skipped(rig.now);
      extents.advance(rig.now);
      CHECK(rig.emitted<CancelFetch>().size() == 1);
      CHECK(rig.emitted<StartFetch>().at(1).offset == 0);
    }
  }

  TEST_CASE("a grant is declined without a reader or beyond the blob's end") {
    SwarmRig rig;
    ExtentFetcher& extents = rig.origin.extents;
    extents.granted(rig.now, ExtentIndex{0});
    rig.add_reader(0);
    extents.granted(rig.now, ExtentIndex{2});
    extents.advance(rig.now);
    CHECK(rig.state.held.owned().empty());
    CHECK(rig.emitted<StartFetch>().empty());
  }

  TEST_CASE("a revoked fetch that has bytes finishes its chunk") {
    SwarmRig rig;
    ExtentFetcher& extents = rig.origin.extents;
    const FetchId id = rig.fetch(0, 64);
    rig.state.fetches.bytes_arrived(rig.now, id, 1);
    extents.revoked(rig.now, ExtentIndex{0});
    CHECK(rig.state.fetches.find(id)->cancel_at_chunk);
    CHECK(rig.emitted<CancelFetch>().empty());
  }

  TEST_CASE("a collapse cancels slow requests, but not those whose bytes lie in socket buffers") {
    for (const std::uint64_t per_second : {limits::MiB, 64 * limits::MiB}) {
      CAPTURE(per_second);
      SwarmRig rig;
      OriginWindow& window = rig.origin.requests.window();
      const auto open = [&](std::uint32_t first) {
        const FetchId id = rig.fetch(first, first + 16);
        window.answered(rig.now, id, {SwarmRig::chunk_bytes, true, SwarmId{1}, limits::GiB});
        return id;
      };
      const FetchId first = open(0);
      window.received(rig.now += 1s, first, per_second);
      for (const std::uint32_t chunk : {16U, 32U, 48U}) open(chunk);
      for (int round = 0; round < 2; ++round) window.received(rig.now += 1s, first, per_second / 4);
      REQUIRE(window.limit().has_collapsed());
      rig.origin.extents.advance(rig.now);
      CHECK(rig.emitted<CancelFetch>().empty() == (per_second > limits::MiB));
    }
  }

  TEST_CASE("an extent is fetched in parts, at first one at a time") {
    for (const bool is_lazy : {false, true}) {
      CAPTURE(is_lazy);
      const std::uint64_t part = is_lazy ? limits::MiB : 4 * limits::MiB;
      SwarmRig rig;
      ExtentFetcher& extents = rig.origin.extents;
      FetchHandler& handler = rig.control.fetch_handler;
      rig.add_reader(0, is_lazy);
      extents.granted(rig.now, ExtentIndex{0});
      extents.advance(rig.now);
      REQUIRE(rig.emitted<StartFetch>().size() == 1);
      const StartFetch first = rig.emitted<StartFetch>()[0];
      CHECK(first.length == part);
      handler.on_head(rig.now, first.fetch, {.status = 206, .total_size = rig.state.blob.size()});
      extents.advance(rig.now);
      CHECK(rig.emitted<StartFetch>().size() == 1);
      handler.on_progress(rig.now, first.fetch, part);
      extents.advance(rig.now);
      CHECK(rig.emitted<StartFetch>().at(1).offset == part);
    }
  }
}

TEST_SUITE("transfer/reader_bypass") {
  TEST_CASE("a starving reader gets one chunk, and then twice as many without a new wait") {
    SwarmRig rig;
    ReaderBypass& bypass = rig.origin.bypass;
    rig.add_reader(5);
    bypass.serve_all(rig.now + 2999ms);
    CHECK(rig.emitted<StartFetch>().empty());
    rig.now += 3750ms;
    bypass.serve_all(rig.now);
    CHECK(rig.emitted<StartFetch>().at(0).length == SwarmRig::chunk_bytes);
    rig.state.readers.move(rig.now, ReaderId{1}, 6 * SwarmRig::chunk_bytes);
    bypass.serve_all(rig.now);
    CHECK(rig.emitted<StartFetch>().at(1).length == 2 * SwarmRig::chunk_bytes);
  }

  TEST_CASE("a lazy reader is served at once unless a peer has its chunk") {
    SwarmRig rig;
    ReaderBypass& bypass = rig.origin.bypass;
    rig.add_peer(2, {5});
    rig.add_reader(5, true);
    rig.add_reader(9, true);
    bypass.serve_lazy(rig.now);
    REQUIRE(rig.emitted<StartFetch>().size() == 1);
    CHECK(rig.emitted<StartFetch>()[0].offset == 9 * SwarmRig::chunk_bytes);
  }
}

TEST_SUITE("transfer/claim_demand") {
  TEST_CASE("the appetite is the missing extents, while there is a reader and no holder serves") {
    SwarmRig rig;
    ClaimDemand& demand = rig.origin.demand;
    CHECK(demand.appetite(rig.now, 8) == 0);
    rig.add_reader(0);
    CHECK(demand.appetite(rig.now, 8) == 2);
    rig.fetch(0, 64);
    CHECK(demand.appetite(rig.now, 8) == 1);
    rig.add_seeder(2);
    CHECK(demand.appetite(rig.now, 8) == 0);
    CHECK(demand.appetite(rig.now + 1s, 8) == 1);
  }
}

TEST_SUITE("transfer/fetched_cells") {
  TEST_CASE("fetched cells are offered before their chunk is complete, unless relays is off") {
    for (const bool relays : {true, false}) {
      CAPTURE(relays);
      SwarmRig rig({.config = {.relays = relays}});
      PiecePublisher& publisher = rig.pieces.offers.publisher();
      rig.add_peer(2);
      const CellRun cells = cells_of(rig.state.blob.layout(), ChunkIndex{0});
      rig.context.offers.handle(rig.now, SessionId{2}, NeedMessage{rig.tag, CellSet(cells)});
      (void)publisher.bytes_fetched(rig.fetch(0, 64), ChunkIndex{0}, SwarmRig::chunk_bytes - 1);
      rig.context.offers.settle(rig.now);
      CHECK(rig.sent<OfferMessage>(2).empty() == !relays);
      for (const OfferMessage& offer : rig.sent<OfferMessage>(2))
        CHECK(!offer.cells.contains(cells.end - 1));  // it travels with the attestation
    }
  }
}

TEST_SUITE("transfer/fetch_handler") {
  TEST_CASE(
      "if the origin ignores ranges, the first extent's fetch takes the whole blob and another "
      "gives way") {
    SwarmRig rig;
    FetchHandler& handler = rig.control.fetch_handler;
    const FetchId first = rig.fetch(0, 64);
    rig.origin.requests.start(rig.now, FetchKind::claimed, ExtentIndex{1}, {64, 128});
    const FetchId second = rig.emitted<StartFetch>().at(1).fetch;
    const FetchHead whole{.status = 200, .total_size = rig.state.blob.size(), .whole = true};
    handler.on_head(rig.now, second, whole);
    handler.on_head(rig.now, first, whole);
    CHECK(rig.emitted<CancelFetch>().at(0).fetch == second);
    CHECK(rig.state.fetches.find(first)->end == 128);
  }

  TEST_CASE("a refusal beside a request that is served keeps the claim and is no failure") {
    SwarmRig rig;
    rig.fetch(0, 16);
    rig.control.fetch_handler.on_end(rig.now, rig.fetch(16, 32),
                                     {.kind = FetchEnd::Kind::throttled});
    CHECK(rig.state.upstream.failures() == 0);
    CHECK(rig.state.held.owned() == std::set{ExtentIndex{0}});
    CHECK(rig.origin.requests.window().room(rig.now, SwarmRig::chunk_bytes) == 0);
  }

  TEST_CASE("a driver that gives up closes the origin and counts no failure") {
    SwarmRig rig;
    rig.control.fetch_handler.on_end(rig.now, rig.fetch(0, 64), {.kind = FetchEnd::Kind::gave_up});
    CHECK(rig.state.upstream.is_denied());
    CHECK(rig.state.upstream.failures() == 0);
  }

  TEST_CASE("a response that ends early is a failure and gives the claim back") {
    SwarmRig rig;
    FetchHandler& handler = rig.control.fetch_handler;
    handler.on_end(rig.now, rig.fetch(0, 64), {.kind = FetchEnd::Kind::complete});
    CHECK(rig.state.upstream.failures() == 1);
    CHECK(rig.state.held.owned().empty());
    CHECK(rig.state.assembler.is_unassigned(ChunkIndex{0}));
  }
}
