// When clients have their first bytes while many nodes pull several files at one moment.
#include "base/prng.hpp"
#include "sim/worlds/swarm_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;
constexpr double bytes_per_mbit = 125'000;

/// Of every reader, sorted.
std::vector<Duration> first_bytes(sim::SwarmWorld& world) {
  std::vector<Duration> waits;
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    for (const sim::SwarmRead& read : world.reads(i)) {
      REQUIRE(read.first_bytes.has_value());
      waits.push_back(*read.first_bytes - read.started);
    }
  }
  std::sort(waits.begin(), waits.end());
  return waits;
}

/// The time since the world began, in times that the blob takes at this rate.
double of_bound(const sim::SwarmWorld& world, const sim::Blob& blob, double rate) {
  return to_seconds(world.now().time_since_epoch()) * rate / static_cast<double>(blob.size);
}

/// All links alike, the origin's, too: each is full as long as the blob flows.
sim::SwarmWorldConfig full_links(std::size_t nodes, std::uint64_t seed, double rate) {
  return {.node_count = nodes, .seed = seed, .node = {rate, rate}, .origin_rate = rate};
}

}  // namespace

TEST_SUITE("scenario/first_bytes") {
  TEST_CASE("eight files on eight nodes: nobody waits longer than for one chunk at its share") {
    sim::SwarmWorld world({.node_count = 8,
                           .seed = 1,
                           .node = {100 * bytes_per_mbit, 100 * bytes_per_mbit},
                           .origin_rate = 50 * bytes_per_mbit});
    constexpr std::size_t files = 8;
    for (std::size_t file = 0; file < files; ++file) {
      const sim::Blob blob = sim::make_blob("file" + std::to_string(file), 16 * MiB);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
    }
    REQUIRE(world.run_until_done(60s));
    const auto waits = first_bytes(world);
    MESSAGE("median ", to_seconds(waits[waits.size() / 2]), " s, last ", to_seconds(waits.back()),
            " s, ", world.origin_requests(), " requests");
    const double chunk = files * 256 * 1024 / (50 * bytes_per_mbit);
    CHECK(to_seconds(waits.back()) <= chunk + 0.02);  // and the origin's own first byte
  }

  TEST_CASE("sixteen that come within a moment: who fetches has no copy to send to each") {
    constexpr double rate = 18 * bytes_per_mbit;
    constexpr int runs = 12;
    Duration waited{};
    double ratios = 0;
    for (std::uint64_t seed = 1; seed <= runs; ++seed) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(16, seed, rate));
      const sim::Blob blob = sim::make_blob("layer", 16 * MiB);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob, world.now() + i * 10ms);
      REQUIRE(world.run_until_done(60s));
      const double ratio = of_bound(world, blob, rate);
      const Duration last = first_bytes(world).back();
      MESSAGE("first bytes after ", to_seconds(last), " s at most, all done at ", ratio,
              " of the bound");
      if (seed <= 3) CHECK(ratio <= 1.2);
      ratios += ratio;
      waited += last;
    }
    CHECK(ratios / runs <= 1.15);
    CHECK(waited / runs <= 400ms);  // most have the head before their first chunk is whole
  }

  TEST_CASE("one holder and nine readers: its link is never idle, and nobody waits long") {
    constexpr double rate = 100 * bytes_per_mbit;
    const sim::Blob blob = sim::make_blob("layer", 128 * MiB);
    constexpr int runs = 9;
    Duration waited{};
    for (std::uint64_t seed = 1; seed <= runs; ++seed) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(10, seed, rate));
      world.hold(0, blob);
      world.run_until(world.now() + 1s);
      const TimePoint began = world.now();
      for (sim::NodeIndex i = 1; i < world.size(); ++i) world.pull(i, blob);
      REQUIRE(world.run_until_done(60s));
      Duration gap{};
      for (sim::NodeIndex i = 1; i < world.size(); ++i)
        gap = std::max(gap, world.reads(i).front().worst_gap);
      const double ratio = to_seconds(world.now() - began) * rate / static_cast<double>(blob.size);
      MESSAGE("all done at ", ratio, " of the bound, longest gap ", to_seconds(gap), " s");
      CHECK(ratio <= 1.06);
      waited += gap;
    }
    CHECK(waited / runs <= 700ms);
  }

  TEST_CASE("32 that begin within five seconds on full links: few have to go upstream themselves") {
    constexpr double rate = 9 * bytes_per_mbit;
    const sim::Blob blob = sim::make_blob("layer", 48 * MiB);
    std::uint64_t upstream = 0;
    constexpr std::uint64_t runs = 3;
    for (const std::uint64_t seed : {1U, 3U, 4U}) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(32, seed, rate));
      Prng prng(seed);
      for (sim::NodeIndex i = 0; i < world.size(); ++i)
        world.pull(i, blob, world.now() + 5ms * prng.below(1000));
      REQUIRE(world.run_until_done(90s));
      MESSAGE(world.origin_bytes(), " bytes from upstream, first bytes after ",
              to_seconds(first_bytes(world).back()), " s at most");
      upstream += world.origin_bytes();
    }
    CHECK(upstream <= runs * blob.size * 101 / 100);
  }

  TEST_CASE("a tenth of 32 dies with pieces in hand: nobody waits for five seconds") {
    constexpr double rate = 9 * bytes_per_mbit;
    const sim::Blob blob = sim::make_blob("layer", 48 * MiB);
    for (const std::uint64_t seed : {11U, 33U, 43U}) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(32, seed, rate));
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
      const Duration half = from_seconds(static_cast<double>(blob.size) / rate / 2);
      for (sim::NodeIndex i = 1; i < world.size(); i += 10) world.crash(i, world.now() + half);
      REQUIRE(world.run_until_done(90s));
      Duration gap{};
      for (sim::NodeIndex i = 0; i < world.size(); ++i) {
        if (world.is_up(i)) gap = std::max(gap, world.reads(i).front().worst_gap);
      }
      MESSAGE("longest gap ", to_seconds(gap), " s");
      CHECK(gap < 5s);
    }
  }

  TEST_CASE("one that passes on wrong bytes: its word is checked, and few blocks come twice") {
    struct Run {
      std::size_t nodes;
      std::uint64_t seed;
      double rate;
      std::uint64_t size;
    };
    // In the second run it is the first to fetch; in the third not all are peers of each other.
    const std::vector<Run> runs{{32, 2, 9 * bytes_per_mbit, 48 * MiB},
                                {32, 9, 9 * bytes_per_mbit, 48 * MiB},
                                {64, 2, 20 * bytes_per_mbit, 16 * MiB}};
    for (const Run& run : runs) {
      CAPTURE(run.nodes);
      CAPTURE(run.seed);
      sim::SwarmWorld world(full_links(run.nodes, run.seed, run.rate));
      const sim::Blob blob = sim::make_blob("layer", run.size);
      world.corrupt(1);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
      while (!world.run_until_done(1s)) {
        REQUIRE(world.now() < TimePoint{90s});
        world.check_invariants();
      }
      const auto size = static_cast<double>(blob.size);
      const double ratio = to_seconds(world.now().time_since_epoch()) * run.rate / size;
      const double upstream = static_cast<double>(world.origin_bytes()) / size;
      MESSAGE("all done at ", ratio, " of the bound, ", upstream, " of the blob from upstream");
      CHECK(ratio <= 1.2);
      CHECK(upstream <= 1.03);
    }
  }

  // Each copy that who fetches sends twice makes all that follows later, for everybody: its uplink
  // is as full as the link that the blob comes on.
  TEST_CASE("sixteen that come within half a second cost the one that fetches next to nothing") {
    constexpr double rate = 24 * bytes_per_mbit;
    constexpr int runs = 6;
    double sent = 0, ratios = 0;
    for (std::uint64_t seed = 1; seed <= runs; ++seed) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(16, seed, rate));
      const sim::Blob blob = sim::make_blob("layer", 16 * MiB);
      Prng prng(seed);
      for (sim::NodeIndex i = 0; i < world.size(); ++i)
        world.pull(i, blob, world.now() + 1ms * prng.below(400));
      REQUIRE(world.run_until_done(60s));
      std::uint64_t most = 0;
      for (sim::NodeIndex i = 0; i < world.size(); ++i) most = std::max(most, world.sent_bytes(i));
      const auto size = static_cast<double>(blob.size);
      const double ratio = of_bound(world, blob, rate);
      MESSAGE("sent ", static_cast<double>(most) / size, " of the blob, done at ", ratio);
      sent += static_cast<double>(most) / size;
      ratios += ratio;
    }
    CHECK(sent / runs <= 1.12);
    CHECK(ratios / runs <= 1.17);  // the last one begins at 0.07
  }

  // A chunk is whole here before the first hop of one of its stripes is dialled. That stripe was
  // dropped, and everybody asked for it a second later.
  TEST_CASE("a crowd at 10 Gb/s gets every stripe unasked") {
    sim::SwarmWorld world(full_links(100, 1, 10'000 * bytes_per_mbit));
    const sim::Blob blob = sim::make_blob("layer", 16 * MiB);
    for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
    CHECK(world.run_until_done(250ms));  // the blob takes 13 ms
  }

  // Found on links: its extent was let go only when no other claim had begun for two seconds, and
  // by then all 32 had asked upstream for the same chunk.
  TEST_CASE("a slow node that came first: others take its extent before readers go upstream") {
    constexpr double rate = 24 * bytes_per_mbit;
    const sim::Blob blob = sim::make_blob("file 0", 60 * MiB);
    for (const std::uint64_t seed : {7U, 8U}) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(32, seed, rate));
      for (sim::NodeIndex i = 0; i < world.size(); ++i) {
        if (i % 10 == 1) world.set_rates(i, {rate / 10, rate / 10});
        world.pull(i, blob);
      }
      world.run_until(world.now() + 15s);
      std::uint64_t bypasses = 0;
      for (sim::NodeIndex i = 0; i < world.size(); ++i) bypasses += world.stats(i).bypasses;
      MESSAGE(bypasses, " readers went upstream");
      CHECK(bypasses <= 8);
    }
  }

  TEST_CASE(
      "sixteen that begin within five seconds: little comes twice, and every reader goes on") {
    constexpr double rate = 50 * bytes_per_mbit;
    const sim::Blob blob = sim::make_blob("layer", 96 * MiB);
    const auto size = static_cast<double>(blob.size);
    constexpr int runs = 4;
    std::uint64_t sent = 0;
    for (std::uint64_t seed = 1; seed <= runs; ++seed) {
      CAPTURE(seed);
      sim::SwarmWorld world(full_links(16, seed, rate));
      for (sim::NodeIndex i = 0; i < world.size(); ++i)
        world.pull(i, blob, world.now() + i * 333ms);
      REQUIRE(world.run_until_done(60s));
      for (sim::NodeIndex i = 0; i < world.size(); ++i) {
        sent += world.sent_bytes(i);
        CHECK(to_seconds(world.reads(i).front().worst_gap) < 6);  // then it would go upstream
      }
      CHECK(to_seconds(world.now().time_since_epoch()) / (5 + size / rate) <= 1.12);
    }
    CHECK(static_cast<double>(sent) / (runs * 15 * size) <= 1.03);
  }

  TEST_CASE("who begins late behind a slow upstream catches up at the rate of its own link") {
    constexpr double rate = 100 * bytes_per_mbit;
    sim::SwarmWorld world({.node_count = 8, .node = {rate, rate}, .origin_rate = rate / 5});
    const sim::Blob blob = sim::make_blob("layer", 128 * MiB);
    for (sim::NodeIndex i = 1; i < world.size(); ++i) world.pull(i, blob);
    world.pull(0, blob, world.now() + 30s);
    world.run_until(world.now() + 35s);
    CHECK(static_cast<double>(world.stats(0).peer_bytes) >= 0.8 * 5 * rate);
    REQUIRE(world.run_until_done(60s));
    CHECK(to_seconds(world.reads(0).front().worst_gap) <= 3);  // also where one flow gets little
  }
}
