// Swarms under a stand-in digest, on a small cluster.
#include "unit/transfer/exchange_net.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

/// Five of six nodes listen for a segment that takes the origin two seconds.
struct SegmentListeners {
  explicit SegmentListeners(std::size_t hash_lanes = 1)
      : net({.nodes = 6,
             .upstream_rate = 4e6,
             .upstream_in_blocks = true,
             .hash_lanes = hash_lanes}) {
    for (std::size_t n = 0; n < 5; ++n) net.pull(n, provisional);
    net.run_for(100ms);
  }

  Net net;
  Blob segment = net.make_blob(8 * limits::MiB - 5);
  Blob provisional = net.stand_in_for(segment);
};

}  // namespace

TEST_SUITE("transfer/provisional") {
  TEST_CASE_FIXTURE(SegmentListeners, "listeners neither fetch nor give up") {
    net.run_for(60s);
    CHECK(net.origin().requests == 0);
    CHECK_FALSE(net.error(0, provisional));
    net.stop_reading(0, provisional);
    CHECK(net.exchange(0).swarms().empty());
  }

  TEST_CASE("one feed gives all nodes the blob under its real digest, a late one too") {
    for (const std::size_t lanes : {1, 4}) {
      CAPTURE(lanes);
      SegmentListeners cluster(lanes);
      Net& net = cluster.net;
      net.feed(0, cluster.provisional);
      net.run_for(1500ms);
      CHECK(net.ready(4).size() >= 16);
      net.pull(5, cluster.provisional);
      REQUIRE(net.run_until([&] { return net.all_complete(cluster.segment); }, 10s));
      CHECK_FALSE(net.is_complete(0, cluster.provisional));
      CHECK(net.origin().bytes_out == cluster.segment.size);
      CHECK(net.exchange(4).stats().relayed_bytes == cluster.segment.size);
    }
  }

  TEST_CASE_FIXTURE(SegmentListeners, "a second feeder fetches only what the first has left") {
    net.pull(5, provisional);
    net.feed(0, provisional);
    net.run_for(1s);
    net.kill(0);
    net.run_for(2s);
    net.feed(1, provisional);
    REQUIRE(net.run_until([&] { return net.all_complete(segment, 1); }, 20s));
    CHECK(net.origin().bytes_out <= segment.size + limits::MiB);
  }

  TEST_CASE_FIXTURE(SegmentListeners, "a node with a low rate limit stays out") {
    net.exchange(5).set_rate_limits(limits::MiB, 0);
    CHECK_FALSE(net.exchange(5).open(net.now(), provisional.key));
    net.exchange(5).set_rate_limits(limits::GiB, 0);
    CHECK(net.exchange(5).open(net.now(), provisional.key));
  }

  TEST_CASE_FIXTURE(SegmentListeners, "a hop cannot change the bytes") {
    net.make_liar(5, 7);
    net.pull(5, provisional);
    net.feed(0, provisional);
    CHECK(net.run_until([&] { return net.all_complete(segment); }, 60s));
  }

  TEST_CASE_FIXTURE(SegmentListeners, "a failed feed ends only the feeder's swarm") {
    net.origin().status = 500;
    net.feed(0, provisional);
    net.run_for(20s);
    CHECK(net.origin().requests == 1);
    CHECK(net.error(0, provisional) == SwarmError::unreachable);
    CHECK_FALSE(net.error(1, provisional));
  }
}
