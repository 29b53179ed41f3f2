// Crowds on links so fast that pieces and requests are wider than one block.
#include "sim/worlds/swarm_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

constexpr double ten_gbit = 1.25e9;

sim::SwarmWorldConfig fast_links(std::uint64_t seed) {
  return {.node_count = 8, .seed = seed, .node = {ten_gbit, ten_gbit}, .origin_rate = ten_gbit};
}

sim::Blob fast_blob() { return sim::make_blob("shard", 256 * limits::MiB); }

void pull_everywhere(sim::SwarmWorld& world) {
  for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, fast_blob());
}

void check_all_proven(sim::SwarmWorld& world) {
  REQUIRE(world.run_until_done(60s));
  world.check_invariants();
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    if (world.is_up(i)) CHECK(world.reads(i).front().finished.has_value());
  }
}

}  // namespace

TEST_SUITE("scenario/fast_links") {
  TEST_CASE("nodes with narrow sessions share the download, and only the others get wide frames") {
    std::uint32_t widest = 0;
    for (const sim::NodeIndex first : {0U, 2U, 4U, 6U}) {  // one of these pairs has the fetcher
      auto config = fast_links(1);
      config.narrow = {first, first + 1};
      sim::SwarmWorld world(config);
      pull_everywhere(world);
      check_all_proven(world);
      CHECK(world.origin_bytes() == fast_blob().size);
      for (const sim::NodeIndex i : config.narrow)
        CHECK(world.traffic(i).frame_bytes_max <= limits::block_bytes);
      widest = std::max(widest, world.traffic((first + 2) % 8).frame_bytes_max);
    }
    CHECK(widest > limits::block_bytes);
  }

  TEST_CASE("a node that begins to send wrong wide pieces spoils nobody's blob") {
    for (const std::uint64_t seed : {1U, 2U, 3U}) {
      CAPTURE(seed);
      sim::SwarmWorld world(fast_links(seed));
      pull_everywhere(world);
      world.run_until(world.now() + 200ms);
      REQUIRE(world.traffic(0).frame_bytes_max + world.traffic(1).frame_bytes_max >
              2 * limits::block_bytes);
      world.corrupt(3);
      check_all_proven(world);
      std::uint64_t failures = 0;
      for (sim::NodeIndex i = 0; i < world.size(); ++i) failures += world.stats(i).relay_failures;
      CHECK(failures > 0);
    }
  }

  TEST_CASE("two nodes die with wide pieces in hand") {
    for (const std::uint64_t seed : {1U, 2U, 3U}) {
      CAPTURE(seed);
      sim::SwarmWorld world(fast_links(seed));
      pull_everywhere(world);
      world.crash(1, world.now() + 150ms);
      world.crash(6, world.now() + 200ms);
      check_all_proven(world);
    }
  }

  TEST_CASE("five takers divide a fast holder's blob in wide frames, also if one lies or dies") {
    for (const int fault : {0, 1, 2}) {
      CAPTURE(fault);
      auto config = fast_links(1);
      config.node_count = 6;
      sim::SwarmWorld world(config);
      world.hold(0, fast_blob());
      for (sim::NodeIndex i = 1; i < world.size(); ++i) world.pull(i, fast_blob());
      world.run_until(world.now() + 150ms);
      if (fault == 1) world.corrupt(3);
      if (fault == 2) world.crash(3, world.now());
      REQUIRE(world.run_until_done(60s));
      world.check_invariants();
      for (const sim::NodeIndex i : {1U, 2U, 4U, 5U})
        CHECK(world.reads(i).front().finished.has_value());
      CHECK(world.origin_bytes() == 0);
      CHECK(world.traffic(1).frame_bytes_max > limits::block_bytes);
      if (fault == 0) CHECK(world.sent_bytes(0) < fast_blob().size * 5 / 4);
    }
  }

  TEST_CASE("a fast holder is asked for several blocks at once") {
    sim::SwarmWorld world(fast_links(1));
    world.hold(0, fast_blob());
    world.pull(1, fast_blob());
    REQUIRE(world.run_until_done(10s));
    CHECK(world.traffic(0).blocks < fast_blob().size / limits::block_bytes / 4);
  }
}
