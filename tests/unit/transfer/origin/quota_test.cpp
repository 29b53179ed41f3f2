// Pulls from an origin that counts requests, and the responses that outlast their fetches.
#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

/// All nodes pull equal layers, three at a time. Returns the time over that of a direct pull.
double quota_pull_ratio(std::size_t nodes, std::size_t layers, std::uint64_t mebibytes,
                        RequestQuota quota) {
  constexpr double rate = 3e6;
  Net net({.nodes = nodes, .connection_rate = rate, .upstream_in_blocks = true});
  const TimePoint began = quota.updated = net.now();
  net.origin().quota = quota;
  const std::uint64_t size = mebibytes * limits::MiB;
  std::vector<Blob> running;
  const auto is_done = [&](const Blob& blob) { return net.all_complete(blob); };
  for (std::size_t begun = 0; begun < layers || !running.empty(); std::erase_if(running, is_done)) {
    for (; begun < layers && running.size() < 3; ++begun) {
      running.push_back(net.make_blob(size - begun, std::to_string(begun)));
      for (std::size_t n = 0; n < nodes; ++n) net.pull(n, running.back());
    }
    REQUIRE(net.run_until([&] { return std::ranges::any_of(running, is_done); }, 100s));
  }
  CHECK(net.origin().bytes_out <= layers * size);
  const std::size_t rounds = (layers + 2) / 3;
  return to_seconds(net.now() - began) * rate / static_cast<double>(rounds * size);
}

}  // namespace

TEST_SUITE("transfer/quota") {
  TEST_CASE("layers that have begun need no further request") {
    for (const std::size_t nodes : {1UL, 3UL}) {
      for (const double requests : {3, 4, 7}) {
        CAPTURE(nodes);
        CAPTURE(requests);
        CHECK(quota_pull_ratio(nodes, 3, 24, {requests, 1h, true}) <= 1.1);
        CHECK(quota_pull_ratio(nodes, 1, 64, {requests, 1h, false}) <= 1.1);
      }
    }
  }

  TEST_CASE("later layers and large ones wait for the quota") {
    for (const std::size_t nodes : {1UL, 3UL}) {
      for (const bool tells_wait : {false, true}) {
        CAPTURE(nodes);
        CAPTURE(tells_wait);
        CHECK(quota_pull_ratio(nodes, 6, 24, {7, 3s, tells_wait}) <= 1.5);
      }
    }
    CHECK(quota_pull_ratio(1, 12, 16, {17, 3s, true}) <= 1.5);
    CHECK(quota_pull_ratio(1, 3, 100, {17, 3s, false}) <= 1.5);
    CHECK(quota_pull_ratio(1, 1, 100, {17, 12s, true}) <= 1.5);
  }

  TEST_CASE("an ample quota leaves the gain of parallel requests") {
    for (const std::size_t nodes : {1UL, 3UL}) {
      CAPTURE(nodes);
      CHECK(quota_pull_ratio(nodes, 3, 24, {1000, 1s}) <= 0.5);
      CHECK(quota_pull_ratio(nodes, 1, 64, {1000, 1s}) <= 0.15);
    }
  }
}

TEST_SUITE("transfer/long_responses") {
  TEST_CASE("a dropped response is closed at its fetch's last byte, and the chunks are stored") {
    SwarmRig rig;
    LongResponses& responses = rig.origin.requests.responses();
    responses.add({FetchId{1}, 4, 16, true});
    responses.drop(FetchId{1});
    CHECK(responses.lead() == nullptr);
    CHECK(rig.emitted<CancelFetch>().empty());
    responses.fetch_read(rig.now, FetchId{1});
    const auto commands = rig.emitted<CancelFetch>();
    REQUIRE(commands.size() == 1);
    CHECK(commands.front().is_read);
  }

  TEST_CASE("the chunks of a tail are free again when its request fails") {
    SwarmRig rig;
    LongResponses& responses = rig.origin.requests.responses();
    responses.add({FetchId{1}, 4, 16});
    CHECK(responses.is_in_tail(15));
    responses.fetch_ended(FetchId{1}, false);
    CHECK(!responses.is_in_tail(15));
  }

  TEST_CASE("tails yield to a lead that is behind just before it meets them") {
    SwarmRig rig;
    OriginRequests& requests = rig.origin.requests;
    const FetchTable& fetches = rig.state.fetches;
    const auto start = [&](ChunkRun chunks, ResponsePlan plan) {
      requests.start(rig.now, FetchKind::claimed, ExtentIndex{0}, chunks, {}, 0, plan);
      return rig.emitted<StartFetch>().back().fetch;
    };
    const FetchId lead = start({0, 16}, {128, true});
    const auto receive = [&](std::uint64_t mebibytes, bool is_behind) {
      rig.now += 600ms;
      static_cast<void>(requests.received(rig.now, lead, mebibytes * limits::MiB, is_behind));
    };
    requests.answered(rig.now, lead, false);
    const FetchId tail = start({16, 64}, {128});
    CHECK(fetches.may_yield(tail));
    CHECK_FALSE(fetches.may_yield(lead));
    receive(1, true);
    receive(2, true);
    CHECK_FALSE(fetches.is_draining(lead));
    CHECK_FALSE(fetches.has_backlog(rig.now));
    receive(3, true);
    CHECK(fetches.is_draining(lead));
    CHECK(fetches.has_backlog(rig.now));
    CHECK_FALSE(fetches.has_backlog(rig.now + 1s));
    receive(4, true);
    CHECK_FALSE(fetches.has_backlog(rig.now));
  }

  TEST_CASE("a lead goes on between a client's ranges, but not for long") {
    const auto bytes_after_leaving = [](bool has_ranges) {
      Net net({.nodes = 1, .connection_rate = 3e6, .requests_per_blob = 1});
      const Blob blob = net.make_blob(80 * limits::MiB, "layer");
      const SwarmId swarm = net.pull(0, blob);
      if (has_ranges) net.exchange(0).expect_ranges(swarm);
      net.run_for(1s);
      net.stop_reading(0, blob);
      net.run_for(60s);
      CHECK(net.origin().requests == 1);
      return net.origin().bytes_out;
    };
    CHECK(bytes_after_leaving(false) <= 8 * limits::MiB);
    const std::uint64_t bytes = bytes_after_leaving(true);
    CHECK(bytes >= 24 * limits::MiB);
    CHECK(bytes <= 40 * limits::MiB);
  }

  TEST_CASE("one empty socket does not clear the lead's backlog, but 300 ms without one do") {
    SwarmRig rig;
    LongResponses& responses = rig.origin.requests.responses();
    responses.add({FetchId{1}, 4, 16, true});
    responses.received(rig.now, FetchId{1}, 1000, true);
    responses.received(rig.now + 299ms, FetchId{1}, 800, false);
    CHECK(responses.lead_backlog() == 900);
    responses.received(rig.now + 300ms, FetchId{1}, 1, false);
    CHECK(responses.lead_backlog() == 0);
  }
}
