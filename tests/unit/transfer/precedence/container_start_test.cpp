// Container starts beside prefetches, in virtual time. The layers have chunks of 256 KiB.
#include "transfer/precedence/origin_link.hpp"

#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

constexpr double start_origin_rate = 12.5e6;
constexpr Duration start_latency = 30ms;
constexpr std::uint64_t start_layer_bytes = 60 * limits::MiB;

/// overlaybd alone fetches 256 KiB for each read.
Duration direct_start(int reads) {
  return reads * (start_latency + transmission(256 * limits::KiB, start_origin_rate));
}

/// Reads from as many different chunks, one after the other.
Duration start_container(Net& net, std::size_t n, const Blob& layer, std::uint32_t reads) {
  net.origin().latency = start_latency;
  const TimePoint began = net.now();
  for (std::uint32_t i = 0; i < reads; ++i) {
    const ChunkIndex chunk{i * 97 % layer.layout.chunk_count()};
    const std::uint64_t offset = layer.layout.chunk_offset(chunk);
    const SwarmId swarm = net.read_at(n, layer, offset, offset + 4096);
    REQUIRE(net.run_until([&] { return net.exchange(n).has_chunk(swarm, chunk); }, 10s));
    net.stop_reading(n, layer);
  }
  return net.now() - began;
}

}  // namespace

TEST_SUITE("transfer/container_start") {
  TEST_CASE(
      "on a narrow origin link no layer is prefetched during a start, and all are afterwards") {
    for (const std::size_t second_node : {0U, 1U}) {
      CAPTURE(second_node);
      Net net({.upstream_rate = start_origin_rate, .upstream_in_blocks = true});
      const Blob first = net.make_blob(start_layer_bytes, "first");
      const Blob second = net.make_blob(start_layer_bytes + limits::MiB, "second");
      CHECK(start_container(net, 0, first, 60) < 1.15 * direct_start(60));
      CHECK(start_container(net, second_node, second, 60) < 1.15 * direct_start(60));
      CHECK(net.origin().bytes_out < start_layer_bytes * 2 / 3);
      CHECK(net.run_until(
          [&] { return net.is_complete(0, first) && net.is_complete(second_node, second); }, 15s));
      CHECK(net.origin().bytes_out == first.size + second.size);
    }
  }

  TEST_CASE("where only each connection is limited, the prefetch runs beside a long start") {
    Net net({.connection_rate = start_origin_rate, .upstream_in_blocks = true});
    CHECK(start_container(net, 0, net.make_blob(start_layer_bytes), 200) < direct_start(200) / 2);
  }

  TEST_CASE("a single read does not bring all of a large blob") {
    Net net({});
    start_container(net, 0, net.make_blob(200 * limits::MiB), 1);
    net.run_for(20s);
    CHECK(net.origin().bytes_out < 100 * limits::MiB);
  }

  TEST_CASE_FIXTURE(SwarmRig,
                    "containers that never stop missing leave a prefetch half of the time") {
    int paused = 0;
    for (int tick = 0; tick < 6000; ++tick, now += 100ms) {
      context.origin_link.handle(now, node(2), {OriginNotice::Kind::missing});
      if (tick < 250) REQUIRE(context.origin_link.pauses(now, true));
      REQUIRE_FALSE(context.origin_link.pauses(now, false));
      paused += context.origin_link.pauses(now, true) ? 1 : 0;
    }
    CHECK(paused < 3300);
  }

  TEST_CASE_FIXTURE(SwarmRig,
                    "a prefetch pauses for another node's pull only if that gains by it") {
    OriginLink& link = context.origin_link;
    for (const std::uint64_t rate_alone : {10'000'000U, 5'000'000U}) {
      int paused = 0;
      for (int tick = 0; tick < 200; ++tick, now += 100ms) {
        const bool is_paused = link.pauses(now, true);
        link.received(now, is_paused ? 0 : 500'000, true);
        link.handle(now, node(2),
                    {OriginNotice::Kind::waiting, is_paused ? rate_alone : 5'000'000});
        link.prefetches(now);
        paused += is_paused ? 1 : 0;
      }
      CHECK((rate_alone > 5'000'000 ? 200 - paused : paused) < 50);
      now += 60s;
    }
  }

  TEST_CASE_FIXTURE(SwarmRig, "rare misses pause no warm, but a chain of them does") {
    for (const Duration period : {300ms, 40ms}) {
      for (int miss = 0; miss < 5; ++miss)
        context.origin_link.container_misses(now += period, true, 30ms);
      CHECK(context.origin_link.pauses(now, true) == (period == 40ms));
    }
  }

  TEST_CASE("a layer that a pull brings from another host is not prefetched as well") {
    Net net({.nodes = 1, .connection_rate = 2e6});
    const Blob layer = net.make_blob(start_layer_bytes, "layer", "https://storage:443");
    start_container(net, 0, layer, 8);
    net.pull(0, net.make_blob(start_layer_bytes, "layer"));
    net.run_for(60s);
    CHECK(net.is_complete(0, layer));
    CHECK(net.origin().bytes_out < start_layer_bytes * 11 / 10);
  }

  TEST_CASE("an origin notice is its kind and a rate, and does not decode when it is cut") {
    const Bytes wire = OriginNotice{OriginNotice::Kind::waiting, 258}.encode();
    CHECK(to_hex(wire) == "9219cd0102");
    CHECK(OriginNotice::decode(wire).value().rate == 258);
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(OriginNotice::decode(ByteView(wire).first(size)).has_error());
  }
}
