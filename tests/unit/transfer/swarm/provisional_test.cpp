// Swarms under a stand-in digest, on a small cluster.
#include "unit/transfer/exchange_net.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

/// Six nodes, and a segment that takes the origin two seconds.
struct SegmentCluster {
  explicit SegmentCluster(std::size_t hash_lanes = 1)
      : net({.nodes = 6,
             .upstream_rate = 4e6,
             .upstream_in_blocks = true,
             .hash_lanes = hash_lanes}) {}

  /// Node 0 asks first, and so fetches.
  void read_on(std::size_t nodes) {
    net.read_segment(0, provisional);
    net.run_for(3ms);
    for (std::size_t n = 1; n < nodes; ++n) net.read_segment(n, provisional);
  }

  Net net;
  Blob segment = net.make_blob(8 * limits::MiB - 5);
  Blob provisional = net.stand_in_for(segment);
};

}  // namespace

TEST_SUITE("transfer/provisional") {
  TEST_CASE("one request gives all nodes the blob under its real digest, a late one too") {
    for (const std::size_t lanes : {1, 4}) {
      CAPTURE(lanes);
      SegmentCluster cluster(lanes);
      Net& net = cluster.net;
      cluster.read_on(5);
      net.run_for(1500ms);
      CHECK(net.ready(4).size() >= 16);
      net.read_segment(5, cluster.provisional);
      REQUIRE(net.run_until([&] { return net.all_complete(cluster.segment); }, 10s));
      CHECK_FALSE(net.is_complete(0, cluster.provisional));
      CHECK(net.origin().requests == 1);
      CHECK(net.origin().bytes_out == cluster.segment.size);
      CHECK(net.exchange(4).stats().relayed_bytes == cluster.segment.size);
    }
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a segment of one chunk is shared by its attestation") {
    segment = net.make_blob(300'000, "short");
    provisional = net.stand_in_for(segment);
    read_on(6);
    REQUIRE(net.run_until([&] { return net.all_complete(segment); }, 2s));
    CHECK(net.origin().requests == 1);
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a node that comes just after the commit needs no digest") {
    read_on(1);
    REQUIRE(net.run_until([&] { return net.is_complete(0, segment); }, 5s));
    net.stop_reading(0, provisional);
    net.run_for(1s);
    net.read_segment(1, provisional);
    REQUIRE(net.run_until([&] { return net.is_complete(1, segment); }, 2s));
    CHECK(net.origin().requests == 1);
    net.run_for(7s);
    CHECK(net.exchange(0).swarms().empty());
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a second fetcher takes only what the first has left") {
    read_on(6);
    net.run_for(1s);
    net.kill(0);
    REQUIRE(net.run_until([&] { return net.all_complete(segment, 1); }, 20s));
    CHECK(net.origin().bytes_out <= segment.size + limits::MiB);
  }

  TEST_CASE_FIXTURE(SegmentCluster,
                    "readers of ranges get only their chunks, each from the origin once") {
    for (std::size_t n = 0; n < 6; ++n)
      net.read_segment(n, provisional, false, n / 2 * limits::MiB, (n / 2 + 1) * limits::MiB);
    net.run_for(5s);
    for (std::size_t n = 0; n < 6; ++n) CHECK(net.ready(n).size() == 4);
    CHECK(net.origin().bytes_out == 3 * limits::MiB);
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a segment that is read ahead waits for room without a file") {
    const Blob next = net.make_blob(8 * limits::MiB, "next");
    const Blob ahead = net.stand_in_for(next);
    read_on(1);
    net.read_segment(0, ahead, true);
    net.run_for(20ms);
    CHECK(net.origin().requests == 1);
    CHECK_FALSE(net.exchange(0).swarms().back().size);
    CHECK(net.run_until([&] { return net.is_complete(0, next); }, 10s));
  }

  TEST_CASE("segments that exceed the origin's connections start as soon as others end") {
    constexpr std::uint64_t connections = 8;
    constexpr std::uint64_t size = 8 * limits::MiB;  // takes one second
    Net net({.connection_rate = size, .upstream_in_blocks = true});
    net.origin().refuses_above = connections;
    std::vector<Blob> segments;
    for (std::uint64_t i = 0; i < 2 * connections; ++i) {
      segments.push_back(net.make_blob(size - i));
      net.read_segment(0, net.stand_in_for(segments.back()), i > 0);
    }
    net.run_for(2500ms);
    CHECK(net.origin().requests > segments.size());
    for (const Blob& segment : segments) CHECK(net.is_complete(0, segment));
  }

  TEST_CASE_FIXTURE(SegmentCluster, "nodes with a low rate limit share only with each other") {
    const auto origin_of = [&](std::size_t n) {
      return net.exchange(n).provisional_origin("https://store:443");
    };
    net.exchange(1).set_rate_limits(limits::GiB, 0);
    net.exchange(2).set_rate_limits(limits::MiB, 0);
    net.exchange(3).set_rate_limits(0, limits::MiB);
    CHECK(origin_of(0) == origin_of(1));
    CHECK(origin_of(0) != origin_of(2));
    CHECK(origin_of(2) == origin_of(3));
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a hop cannot change the bytes") {
    net.make_liar(5, 7);
    read_on(6);
    CHECK(net.run_until([&] { return net.all_complete(segment); }, 60s));
  }

  TEST_CASE_FIXTURE(SegmentCluster, "a failing origin ends the swarm after three requests") {
    net.origin().status = 500;
    read_on(1);
    net.run_for(3s);
    CHECK(net.origin().requests == 3);
    CHECK(net.error(0, provisional) == SwarmError::unreachable);
  }
}
