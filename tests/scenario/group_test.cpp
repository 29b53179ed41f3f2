// A fresh blob by the cluster's multicast group, on model links (sim::SwarmWorld).
#include "sim/worlds/swarm_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t blob_bytes = 24 * limits::MiB;
constexpr double rate = 3e6;  // of every link, bytes per second
constexpr std::size_t nodes = 12;

sim::SwarmWorldConfig with_group(std::uint64_t seed) {
  return {
      .node_count = nodes, .seed = seed, .node = {rate, rate}, .origin_rate = rate, .group = true};
}

/// The last one's time over the blob's on one link; everybody has it.
double pull_by_all(sim::SwarmWorld& world, const sim::Blob& blob, Duration spread = 0s) {
  for (sim::NodeIndex i = 0; i < world.size(); ++i)
    world.pull(i, blob, world.now() + spread * i / world.size());
  REQUIRE(world.run_until_done(120s));
  world.check_invariants();
  TimePoint last{};
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    REQUIRE(world.reads(i).front().finished);
    last = std::max(last, *world.reads(i).front().finished);
  }
  return to_seconds(last - TimePoint{}) * rate / static_cast<double>(blob.size);
}

std::uint64_t sent_by_all(const sim::SwarmWorld& world) {
  std::uint64_t bytes = 0;
  for (sim::NodeIndex i = 0; i < world.size(); ++i) bytes += world.sent_bytes(i);
  return bytes;
}

}  // namespace

TEST_SUITE("scenario/group") {
  TEST_CASE("what one node fetches leaves it once, for all others") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      sim::SwarmWorld world(with_group(seed));
      const sim::Blob blob = sim::make_blob("by group", blob_bytes);
      CHECK(pull_by_all(world, blob) < 1.10);
      CHECK(sent_by_all(world) < 3 * blob.size / 2);  // by sessions: eleven times the blob
      CHECK(world.origin_bytes() < blob.size * 102 / 100);
    }
  }

  TEST_CASE("what the group loses comes again") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      sim::SwarmWorldConfig config = with_group(seed);
      config.group_loss = 0.002;
      sim::SwarmWorld world(config);
      const sim::Blob blob = sim::make_blob("lossy group", blob_bytes);
      CHECK(pull_by_all(world, blob) < 1.25);
      CHECK(world.origin_bytes() < blob.size * 110 / 100);
    }
  }

  TEST_CASE("nodes that do not hear the group get it on sessions") {
    for (const std::set<sim::NodeIndex>& deaf :
         {std::set<sim::NodeIndex>{3, 8},
          std::set<sim::NodeIndex>{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}}) {
      sim::SwarmWorldConfig config = with_group(1);
      config.deaf = deaf;
      sim::SwarmWorld world(config);
      const sim::Blob blob = sim::make_blob("deaf", blob_bytes);
      CHECK(pull_by_all(world, blob) < 1.3);
      CHECK(world.origin_bytes() < blob.size * 130 / 100);
    }
  }

  TEST_CASE("who begins late gets what left before") {
    sim::SwarmWorld world(with_group(2));
    const sim::Blob blob = sim::make_blob("late", blob_bytes);
    // The last one begins after 2.75 s and needs 8.4 s.
    CHECK(pull_by_all(world, blob, 3s) < 1.33 * 1.25);
  }

  TEST_CASE("a slow node that fetches first holds nobody up for long") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      sim::SwarmWorld world(with_group(seed));
      const sim::Blob blob = sim::make_blob("slow first", blob_bytes);
      world.set_rates(0, {rate / 10, rate / 10});
      world.pull(0, blob);
      for (sim::NodeIndex i = 1; i < nodes; ++i) world.pull(i, blob, world.now() + 200ms);
      const auto others_done = [&] {
        for (sim::NodeIndex i = 1; i < nodes; ++i) {
          if (world.reads(i).empty() || !world.reads(i).front().finished) return false;
        }
        return true;
      };
      while (!others_done() && world.now() < TimePoint{} + 60s)
        world.run_until(world.now() + 100ms);
      // It alone would take 84 s, another one 8.4 s.
      CHECK(to_seconds(world.now() - TimePoint{}) < 19);
    }
  }

  TEST_CASE("wrong bytes to the group are replaced") {
    sim::SwarmWorld world(with_group(3));
    const sim::Blob blob = sim::make_blob("liar", blob_bytes);
    world.corrupt(5);
    for (sim::NodeIndex i = 0; i < nodes; ++i) world.pull(i, blob);
    const auto others_done = [&] {
      for (sim::NodeIndex i = 0; i < nodes; ++i) {
        if (i != 5 && (world.reads(i).empty() || !world.reads(i).front().finished)) return false;
      }
      return true;
    };
    while (!others_done() && world.now() < TimePoint{} + 60s) world.run_until(world.now() + 100ms);
    CHECK(others_done());
  }
}
