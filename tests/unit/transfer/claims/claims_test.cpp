// Collective fetch on a small virtual network: each extent once, whatever dies.
#include "unit/transfer/claims/claims_network.hpp"

#include "transfer/claims/claim_seeker.hpp"
#include "transfer/claims/claim_table.hpp"
#include "transfer/claims/claim_wire.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::test;

namespace {

/// One registrar's table of a blob whose first extent `claimant` fetches. Whoever else is granted
/// that while a test lets it flow fails the test.
struct OneClaimant {
  explicit OneClaimant(std::uint64_t blob_size = limits::extent_bytes) : size(blob_size) {
    want();
    ask(claimant);
    REQUIRE(table.claim_count() == 1);
  }
  void ask(const NodeId& node, std::uint32_t count = 1) {
    std::vector<ClaimTable::Granted> granted;
    (void)table.claim(now, node, {count == 0 ? request : ++request, 1, 0, count, false}, granted);
  }
  /// `other` gets the extent from another registrar.
  void grant_beside(ExtentIndex granted) {
    beside = granted;
    REQUIRE(table.confirm(now, other, {1, 1, {{granted, beside_attempt}}}).at(0).yes);
  }
  void want() {
    std::vector<ExtentClaim> denied;
    for (const NodeId& node : {claimant, other, idle})
      table.want(now, node, {1, 1, 0, size, fetched, {}}, denied);
  }
  void done(const NodeId& node, ExtentIndex of) {
    fetched.set(of);
    table.release(now, node, {1, {of}, ReleaseMessage::Reason::done});
  }
  /// The claimant receives `rate` bytes/s, and tells four times a second.
  void flow(Duration duration, std::uint64_t rate) {
    std::vector<ExtentClaim> denied;
    for (const TimePoint end = now + duration; now < end; now += 250ms) {
      bytes += rate / 4;
      want();
      table.progress(now, claimant, {1, {}, false, {{{extent, 1}, bytes}}}, denied);
      if (beside) {
        beside_bytes += beside_rate / 4;
        table.progress(now, other, {1, {}, false, {{{*beside, beside_attempt}, beside_bytes}}},
                       denied);
      }
      for (const auto& grant : table.assign(now)) CHECK(grant.to == claimant);
    }
    CHECK(denied.empty());
  }

  TimePoint now{1000s};
  NodeId claimant{{std::byte{1}}}, other{{std::byte{2}}}, idle{{std::byte{3}}};
  ClaimTable table{now, claimant};
  std::uint64_t size;
  std::uint64_t request = 0;
  DoneWindow fetched;
  ExtentIndex extent{0};
  std::uint64_t bytes = 0;  ///< of it
  static constexpr std::uint64_t beside_rate = 500'000;
  std::optional<ExtentIndex> beside;  ///< what `other` fetches meanwhile
  std::uint32_t beside_attempt = 1;
  std::uint64_t beside_bytes = 0;
};

/// One registrar's table of a blob of four extents, for which several nodes ask.
struct FourExtents {
  /// @return how many grants that brought, to anybody
  std::size_t ask(const NodeId& node) {
    std::vector<ClaimTable::Granted> granted;
    get(node, 0);
    (void)table.claim(now, node, {1, 1, 0, 1, false}, granted);
    now += 10ms;
    return granted.size() + table.assign(now).size();
  }
  /// So much of the blob has come there, from anywhere.
  void get(const NodeId& node, std::uint64_t received) {
    std::vector<ExtentClaim> denied;
    table.want(now, node, {1, 1, 0, 4 * limits::extent_bytes, {}, {}, received}, denied);
  }
  void tell(const NodeId& node, std::uint32_t extent, std::uint64_t bytes) {
    std::vector<ExtentClaim> denied;
    table.progress(now, node, {1, {}, false, {{{ExtentIndex{extent}, 1}, bytes}}}, denied);
  }

  TimePoint now{1000s};
  NodeId first{{std::byte{1}}}, second{{std::byte{2}}}, third{{std::byte{3}}};
  ClaimTable table{now, first};
};

std::vector<NodeId> three_registrars() {
  std::vector<NodeId> nodes;
  for (int i = 1; i <= 3; ++i) nodes.push_back({.bytes = {static_cast<std::byte>(i)}});
  return nodes;
}

}  // namespace

TEST_SUITE("transfer/claims") {
  TEST_CASE("without faults every extent is fetched exactly once, whoever starts when") {
    for (const std::size_t nodes : {1U, 2U, 3U, 5U, 16U}) {
      for (const Duration jitter : {Duration{0}, Duration{200ms}, Duration{2s}}) {
        CAPTURE(nodes);
        CAPTURE(jitter.count());
        ClaimsNetwork network({.nodes = nodes, .seed = nodes, .start_jitter = jitter});
        REQUIRE(network.finish(30s));
        CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
      }
    }
  }

  TEST_CASE("an unknown size: one node asks first") {
    ClaimsNetwork network({.nodes = 5, .seed = 9, .size_known = false});
    REQUIRE(network.finish(30s));
    CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
  }

  TEST_CASE("a hundred nodes and 256 extents: once each, with a bounded number of messages") {
    ClaimsNetwork network({.nodes = 100,
                           .seed = 2,
                           .size = 256 * limits::extent_bytes,
                           .start_jitter = 200ms,
                           .extent_time = 50ms});
    REQUIRE(network.finish(60s));
    CHECK(network.fetched_bytes() == 256 * limits::extent_bytes);
    MESSAGE("messages: ", network.messages());
    CHECK(network.messages() < 25'000);
  }

  TEST_CASE("of those who came at the same moment, each knows enough peers within half a second") {
    ClaimsNetwork network({.nodes = 100, .seed = 3, .size = 256 * limits::extent_bytes});
    (void)network.run_until([] { return false; }, 500ms);
    std::size_t fetching = 0;
    for (std::size_t i = 0; i < 100; ++i) {
      CAPTURE(i);
      if (network.fetching(i)) ++fetching;
      CHECK(network.known(i) >= 2 * limits::swarm_peers_out);
    }
    CHECK(fetching >= 1);
  }

  TEST_CASE("lost messages and diverging views cost little") {
    std::uint64_t total = 0;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      CAPTURE(seed);
      ClaimsNetwork network({.nodes = 16,
                             .seed = seed,
                             .size = 64 * limits::extent_bytes,
                             .loss = 0.05,
                             .divergence = 0.05});
      REQUIRE(network.finish(60s));
      CHECK(network.fetched_bytes() <= 70 * limits::extent_bytes);
      total += network.fetched_bytes();
    }
    CHECK(static_cast<double>(total) <= 1.02 * 20 * 64 * static_cast<double>(limits::extent_bytes));
  }

  TEST_CASE("a claimant that dies is replaced, at the cost of its extent") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
      CAPTURE(seed);
      ClaimsNetwork network({.nodes = 5, .seed = seed, .extent_time = 400ms});
      REQUIRE(network.run_until([&] { return network.fetching(3); }, 5s));
      network.crash(3);
      REQUIRE(network.finish(30s));
      CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
    }
  }

  TEST_CASE("a claimant much slower than the others loses its extent when nothing else is left") {
    for (const std::uint64_t seed : {1U, 2U, 3U, 4U}) {
      CAPTURE(seed);
      ClaimsNetwork network({.nodes = 5, .seed = seed});
      network.slow_down(seed, 60);  // 12 s an extent; the others need 0.2 s
      const TimePoint began = network.now();
      REQUIRE(network.finish(30s));
      MESSAGE("took ", to_seconds(network.now() - began));
      CHECK(network.now() - began <= 7s);  // 2.6 s for the blob, and 4 s until a claim is revoked
      CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
      CHECK(network.fetched_bytes(seed) <= 4 * limits::MiB);  // the last extent, for comparison
    }
    // Slow as all are, everybody keeps what it has.
    ClaimsNetwork even({.nodes = 5, .seed = 5, .extent_time = 4s});
    REQUIRE(even.finish(60s));
    CHECK(even.fetched_bytes() == 13 * limits::extent_bytes);
    CHECK(even.takeovers() == 0);
  }

  TEST_CASE("a claimant is judged by what it does now: who was slow among many keeps its extent") {
    OneClaimant one;
    one.ask(one.idle);
    one.flow(1s, 4'000'000);
    one.ask(one.idle, 0);  // it has found something else to fetch
    one.flow(18s, 200'000);
    one.ask(one.idle);
    one.flow(2s, 4'000'000);  // now the link is free
  }

  TEST_CASE("a claimant is judged by what upstream gives now: other blobs may share it") {
    OneClaimant one(2 * limits::extent_bytes);
    one.flow(1s, limits::extent_bytes);
    one.done(one.claimant, one.extent);
    one.ask(one.claimant);
    one.extent = ExtentIndex{1};
    one.bytes = 0;
    one.flow(4s, 1'000'000);
    one.ask(one.idle);
    one.flow(5s, 1'000'000);
  }

  TEST_CASE("a claimant that is slow to begin keeps its extent") {
    OneClaimant one(2 * limits::extent_bytes);
    one.flow(1s, limits::extent_bytes);
    one.done(one.claimant, one.extent);
    one.ask(one.claimant);
    one.ask(one.idle);
    one.extent = ExtentIndex{1};
    one.bytes = 0;
    one.flow(2500ms, 400'000);
    one.flow(1500ms, 8'000'000);
  }

  TEST_CASE("where upstream is slow for all, an extent may take longer than a minute") {
    OneClaimant one;
    one.ask(one.idle);
    one.flow(75s, 210'000);
  }

  TEST_CASE("who had little of upstream beside others may end its extent alone") {
    OneClaimant one(3 * limits::extent_bytes);
    for (const ExtentIndex extent : {ExtentIndex{1}, ExtentIndex{2}}) {
      one.grant_beside(extent);
      one.beside_bytes = 0;
      one.flow(33s, 200'000);
      one.done(one.other, extent);
    }
    one.beside.reset();
    one.ask(one.idle);
    one.flow(4s, 700'000);  // all of upstream, past a minute
  }

  TEST_CASE("who got little of a slow link beside another has time to take it over") {
    OneClaimant one(2 * limits::extent_bytes);
    one.grant_beside(ExtentIndex{1});
    one.flow(33s, 60'000);
    one.done(one.other, ExtentIndex{1});
    one.beside.reset();
    one.ask(one.idle);
    one.flow(5s, 60'000);
    one.flow(20s, 500'000);
  }

  TEST_CASE("what a claimant finds of an extent that it takes over makes nobody else slow") {
    OneClaimant one(2 * limits::extent_bytes);
    one.grant_beside(ExtentIndex{1});
    one.flow(12s, 100'000);
    one.table.node_gone(one.now, one.other);
    one.ask(one.other);
    REQUIRE(one.table.takeovers() == 1);
    ++one.beside_attempt;
    one.ask(one.idle);
    one.flow(15s, 100'000);
  }

  TEST_CASE("an extent whose claimant is gone goes on at once, whatever has begun since") {
    FourExtents blob;
    REQUIRE(blob.ask(blob.first) == 1);
    blob.tell(blob.second, 1, 1);  // granted by another registrar
    blob.tell(blob.first, 0, 13 * limits::MiB);
    blob.tell(blob.second, 1, limits::MiB);
    const NodeId fourth{{std::byte{4}}}, fifth{{std::byte{5}}};
    CHECK(blob.ask(fourth) == 0);
    CHECK(blob.ask(fifth) == 0);
    blob.table.node_gone(blob.now, blob.first);
    const auto granted = blob.table.assign(blob.now);
    REQUIRE(granted.size() == 1);
    CHECK(granted.front().grants == std::vector{ExtentClaim{ExtentIndex{0}, 2}});
    CHECK(blob.table.assign(blob.now).empty());  // and nothing new
  }

  TEST_CASE("readers do not wait for a narrow link: its node soon loses the first extent") {
    FourExtents blob;
    REQUIRE(blob.ask(blob.first) == 1);
    blob.tell(blob.second, 1, 1);  // granted by another registrar
    REQUIRE(blob.ask(blob.third) == 0);
    constexpr std::uint64_t narrow = 100'000, usual = 1'000'000;  // bytes per second
    std::vector<ClaimTable::Granted> granted;
    std::uint64_t quarter = 0, request = 1;
    while (granted.empty() && ++quarter <= 40) {
      blob.now += 250ms;
      const std::uint64_t slow = quarter * narrow / 4, fast = quarter * usual / 4;
      blob.get(blob.first, slow);
      blob.get(blob.second, fast);
      blob.get(blob.third, fast);
      blob.tell(blob.first, 0, slow);
      blob.tell(blob.second, 1, fast);
      granted = blob.table.assign(blob.now);
      // It replaces the slow node as a fetcher at once, and then asks for more.
      while (!granted.empty() && granted.front().grants.front().extent != ExtentIndex{0}) {
        granted.clear();
        (void)blob.table.claim(blob.now, blob.third, {++request, 1, 0, 1, false}, granted);
      }
    }
    REQUIRE(granted.size() == 1);
    CHECK(granted.front().to == blob.third);
    CHECK(granted.front().grants == std::vector{ExtentClaim{ExtentIndex{0}, 2}});
    CHECK(quarter <= 12);
  }

  TEST_CASE("a claimant may pause for a moment") {
    OneClaimant one(limits::extent_bytes + limits::block_bytes);
    REQUIRE(one.table.confirm(one.now, one.other, {1, 1, {{ExtentIndex{1}, 1}}}).at(0).yes);
    one.ask(one.idle);
    one.flow(1500ms, 3'000'000);  // before a silent claim ends
    one.done(one.other, ExtentIndex{1});
    one.flow(1500ms, 0);
    one.flow(1s, 3'000'000);
  }

  TEST_CASE("registrars that die one, two or all three: everybody goes on") {
    for (const std::size_t dead : {1U, 2U, 3U}) {
      for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        CAPTURE(dead);
        CAPTURE(seed);
        ClaimsNetwork network({.nodes = 12, .seed = seed, .size = 40 * limits::extent_bytes});
        const auto ranks = network.registrars();
        network.run_until([] { return false; }, 300ms);
        for (std::size_t i = 0; i < dead; ++i) network.crash(ranks[i]);
        network.run_until([] { return false; }, 4s);
        for (std::size_t i = 0; i < dead; ++i) network.detect_death(ranks[i]);
        REQUIRE(network.finish(60s));
        CHECK(network.fetched_bytes() <= (40 + 6 * dead) * limits::extent_bytes);
      }
    }
  }

  TEST_CASE("an upstream error gives the extent to another") {
    ClaimsNetwork network({.nodes = 3, .seed = 6});
    REQUIRE(network.run_until([&] { return network.fetching(0); }, 5s));
    network.fail_next_fetch(0);
    REQUIRE(network.finish(30s));
    CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
    CHECK(network.takeovers() >= 1);
  }

  TEST_CASE(
      "a registrar that was stopped itself does not condemn the claims it could not hear of") {
    const NodeId self{.bytes = {std::byte{1}}};
    const NodeId claimant{.bytes = {std::byte{2}}};
    const NodeId rival{.bytes = {std::byte{3}}};
    const SwarmTag tag;
    const auto grants_after = [&](Duration silence, bool on_time) {
      Claims claims(
          {.self = self, .incarnation = 1, .id_key = IdKey::for_cluster("waggle"), .seed = 1});
      claims.set_members(TimePoint{}, std::vector<NodeId>{self, claimant, rival});
      std::size_t grants = 0;
      const auto send = [&](TimePoint now, const NodeId& from, const ClaimBody& body) {
        claims.handle_message(now, from, encode_claim({tag, body}));
      };
      TimePoint now{};
      send(now, claimant, ClaimMessage{1, 1, 0, 1, false});
      claims.handle_timeout(now += 5ms);
      send(now, claimant, ProgressMessage{1, std::nullopt, false, {{{ExtentIndex{0}, 1}, 1}}});
      send(now, rival, ClaimMessage{2, 1, 0, 1, false});
      while (claims.poll_event()) {
      }
      const TimePoint end = now + silence;
      while (on_time && claims.poll_timeout() && *claims.poll_timeout() <= end) {
        claims.handle_timeout(now = *claims.poll_timeout());
      }
      claims.handle_timeout(now = end);
      while (auto event = claims.poll_event()) {
        const auto* out = std::get_if<ClaimsSend>(&*event);
        if (out == nullptr || out->to != rival) continue;
        const auto packet = decode_claim(out->payload);
        const auto* grant = std::get_if<GrantMessage>(&packet->body);
        if (grant != nullptr) grants += grant->grants.size();
      }
      return grants;
    };
    CHECK(grants_after(700ms, true) == 0);
    // Three PROGRESS missed by a registrar that was awake all the time: free. (2 s of grace came
    // with the grant.)
    CHECK(grants_after(3s, true) == 1);
    CHECK(grants_after(3s, false) == 0);
  }

  TEST_CASE("registrars behind full links are slow, not gone: each extent once") {
    for (const Duration delay : {50ms, 100ms, 150ms, 350ms}) {
      CAPTURE(to_seconds(delay));
      ClaimsNetwork network({.nodes = 16, .seed = 4, .delay = delay, .extent_time = 4s});
      CHECK(network.finish(120s));
      CHECK(network.fetched_bytes() == 13 * limits::extent_bytes);
    }
  }

  TEST_CASE("a registrar whose answers take long is waited for before the next one is asked") {
    const std::vector<NodeId> registrars = three_registrars();
    ClaimSeeker seeker(SwarmTag{}, 1, 1, true);
    std::uint64_t wanted = 0;
    std::map<NodeId, int> asked;
    const auto drain = [&] {
      while (auto output = seeker.poll_output()) {
        const auto* sent = std::get_if<ClaimSeeker::Send>(&*output);
        if (sent == nullptr) continue;
        if (const auto* want = std::get_if<WantMessage>(&sent->body)) wanted = want->request;
        if (std::holds_alternative<ClaimMessage>(sent->body)) ++asked[sent->to];
      }
    };
    const auto run_until = [&](TimePoint end) {
      while (seeker.poll_timeout() && *seeker.poll_timeout() <= end) {
        seeker.handle_timeout(*seeker.poll_timeout());
        drain();
      }
    };
    TimePoint now{};
    seeker.set_registrars(now, registrars);
    seeker.want(now, {.demand = 0});
    drain();
    seeker.handle(now += 80ms, registrars[0], NewsMessage{wanted, {}, {}, {}, 0});
    seeker.want(now += 10ms, {.demand = 1});
    drain();
    run_until(now + 155ms);
    CHECK(asked == std::map<NodeId, int>{{registrars[0], 1}});
    run_until(now + 300ms);  // silent for twice as long, and asked again
    CHECK(asked == std::map<NodeId, int>{{registrars[0], 2}, {registrars[1], 1}});
  }

  TEST_CASE("who needs nothing any more takes its question back and misses nobody") {
    const std::vector<NodeId> registrars = three_registrars();
    for (const bool was_told_to_wait : {false, true}) {
      CAPTURE(was_told_to_wait);
      ClaimSeeker seeker(SwarmTag{}, 1, 1, true);
      std::vector<ClaimMessage> asked;
      std::size_t unreachable = 0;
      const auto drain = [&] {
        while (auto output = seeker.poll_output()) {
          if (const auto* sent = std::get_if<ClaimSeeker::Send>(&*output)) {
            const auto* claim = std::get_if<ClaimMessage>(&sent->body);
            if (claim != nullptr) asked.push_back(*claim);
          } else if (std::holds_alternative<TrioUnreachable>(std::get<ClaimsEvent>(*output))) {
            ++unreachable;
          }
        }
      };
      TimePoint now{};
      seeker.set_registrars(now, registrars);
      seeker.want(now, {.demand = 1});
      drain();
      REQUIRE(asked.size() == 1);
      const GrantMessage wait{asked[0].request, {}};
      if (was_told_to_wait) seeker.handle(now, registrars[0], wait);
      seeker.want(now, {.demand = 0});
      if (!was_told_to_wait) seeker.handle(now, registrars[0], wait);  // it was under way
      drain();
      REQUIRE(asked.size() == 2);
      CHECK(asked[1].request == asked[0].request);
      CHECK(asked[1].count == 0);
      const TimePoint end = now + 10s;
      while (seeker.poll_timeout() && *seeker.poll_timeout() <= end) {
        seeker.handle_timeout(now = *seeker.poll_timeout());
        drain();
      }
      CHECK(asked.size() == 2);
      CHECK(unreachable == 0);
    }
  }

  TEST_CASE("who gets the blob slowly, or is not heard of, is served last") {
    TimePoint now{1000s};
    const auto node = [](int i) { return NodeId{.bytes = {static_cast<std::byte>(i)}}; };
    ClaimTable table(now, node(1));
    std::vector<ExtentClaim> denied;
    const auto slow = [&] {
      std::vector<int> found;
      for (int i = 1; i <= 5; ++i) {
        if (table.is_slow(now, node(i))) found.push_back(i);
      }
      return found;
    };
    // 10 MB/s each, but 4 MB/s for the first; the second begins again, the fifth falls silent.
    for (int second = 0; second <= 6; ++second) {
      for (int i = 1; i <= (second <= 2 ? 5 : 4); ++i) {
        const std::uint64_t rate = i == 1 ? 4'000'000 : 10'000'000;
        const int since = i == 2 && second >= 4 ? second - 3 : second;
        table.want(now, node(i), {1, 1, 0, 32 * limits::MiB, {}, {}, rate * since}, denied);
      }
      if (second == 0) CHECK(slow().empty());
      if (second == 2 || second == 4) CHECK(slow() == std::vector{1});
      now += 1s;
    }
    CHECK(slow() == std::vector{1, 5});
    std::vector<ClaimTable::Granted> granted;
    CHECK_FALSE(table.claim(now, node(4), {1, 1, 0, 1, false}, granted));
    CHECK(table.claim(now, node(1), {1, 1, 0, 1, false}, granted));
    CHECK(table.assign(now + 1s).empty());  // not even as the second fetcher
  }

  TEST_CASE("a question taken back is not answered by a grant") {
    const NodeId first{.bytes = {std::byte{1}}};
    const NodeId second{.bytes = {std::byte{2}}};
    ClaimTable table(TimePoint{}, first);
    std::vector<ClaimTable::Granted> granted;
    const NodeId fetcher{.bytes = {std::byte{3}}};
    CHECK_FALSE(table.claim(TimePoint{}, fetcher, {1, 1, 0, 1, false}, granted));
    CHECK(table.claim(TimePoint{}, first, {1, 1, 0, 1, false}, granted));
    CHECK(table.claim(TimePoint{}, second, {2, 1, 0, 1, false}, granted));
    CHECK_FALSE(table.claim(TimePoint{}, first, {7, 1, 0, 0, false}, granted));  // another question
    CHECK_FALSE(table.claim(TimePoint{}, second, {2, 1, 0, 0, false}, granted));
    table.node_gone(TimePoint{}, fetcher);
    granted = table.assign(TimePoint{} + 1s);
    REQUIRE(granted.size() == 1);
    CHECK(granted[0].to == first);
    table.node_gone(TimePoint{} + 1s, first);
    CHECK(table.assign(TimePoint{} + 1s).empty());
  }

  TEST_CASE("same seed, same messages; another seed, others") {
    const auto run = [](std::uint64_t seed) {
      ClaimsNetwork network({.nodes = 8, .seed = seed, .loss = 0.05});
      network.finish(30s);
      return network.trace();
    };
    CHECK(run(3) == run(3));
    CHECK(run(3) != run(4));
  }
}
