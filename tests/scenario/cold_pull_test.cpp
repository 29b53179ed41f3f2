// A flash crowd on a cold cluster: every byte leaves upstream once.
#include "sim/simulator.hpp"
#include "sim/worlds/swarm_world.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;

/// Everybody finished with true bytes; returns the longest time.
Duration finish_times(sim::Simulator& simulator) {
  Duration longest{0};
  for (sim::NodeIndex i = 0; i < simulator.size(); ++i) {
    if (simulator.node(i) == nullptr) continue;
    for (const auto& pull : simulator.node(i)->pulls()) {
      CAPTURE(i);
      REQUIRE(pull.finished.has_value());
      longest = std::max(longest, *pull.finished - pull.started);
    }
  }
  return longest;
}

}  // namespace

TEST_SUITE("scenario/cold_pull") {
  TEST_CASE("sixteen nodes want the same new image: upstream sends each byte once") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      sim::Simulator simulator({.node_count = 16, .seed = seed});
      REQUIRE(simulator.run_until(sim::converged, 30s));
      const std::vector<sim::Blob> layers = {
          sim::make_blob("config", 7'000), sim::make_blob("a", 100 * MiB),
          sim::make_blob("b", 33 * MiB + 5), sim::make_blob("c", MiB)};
      std::uint64_t total = 0;
      for (const auto& layer : layers) {
        total += layer.size;
        for (sim::NodeIndex i = 0; i < 16; ++i) simulator.pull(i, layer);
      }
      REQUIRE(simulator.run_until(sim::pulls_done, 120s));
      finish_times(simulator);
      CHECK(simulator.origin().egress_bytes() == total);
      simulator.run_for(1s);  // the last reader ends before its node's commit is announced
      CHECK(simulator.run_until(sim::converged, 30s));
      for (const auto& layer : layers)
        CHECK(simulator.node(3)->core().holders_of(layer.digest).size() == 15);
    }
  }

  // Found with containerd: who began the large layer went on to its end.
  // Every link is full for a minute and a half. A node that loses patience with peers, or with a
  // claimant, asks upstream again, makes all others wait longer, and they ask, too.
  TEST_CASE("thirty-two nodes on links of 12.5 Mb/s: a large layer leaves upstream once") {
    constexpr double rate = 12.5e6 / 8;
    sim::SwarmWorld world({.node_count = 32, .seed = 2, .node = {rate, rate}, .origin_rate = rate});
    const sim::Blob blob = sim::make_blob("layer", 128 * MiB);
    for (sim::NodeIndex i = 0; i < 32; ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(120s));
    CHECK(static_cast<double>(world.origin_bytes()) <= 1.05 * static_cast<double>(blob.size));
  }

  // Found on links: sessions that only brought stripes were closed as idle after 30 s, what they
  // carried was missed by all, and asking for it made the rest late: 20 times the bytes left
  // upstream, and nobody had the blob.
  TEST_CASE("thirty-two nodes on links of 4 Mb/s for more than a minute") {
    constexpr double rate = 4e6 / 8;
    sim::SwarmWorld world({.node_count = 32, .seed = 2, .node = {rate, rate}, .origin_rate = rate});
    const sim::Blob blob = sim::make_blob("layer", 32 * MiB);
    for (sim::NodeIndex i = 0; i < 32; ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(90s));  // the links allow 67 s
    CHECK(static_cast<double>(world.origin_bytes()) <= 1.05 * static_cast<double>(blob.size));
  }

  // Found on links: who asked many peers at once got nothing whole from any, took them for dead,
  // and asked others and upstream. Twice the blob left upstream, and readers gave up.
  TEST_CASE("thirty-two nodes on links of 6.5 Mb/s without relays") {
    constexpr double rate = 6.5e6 / 8;
    sim::SwarmWorld world(
        {.node_count = 32, .seed = 1, .node = {rate, rate}, .origin_rate = rate, .relays = false});
    const sim::Blob blob = sim::make_blob("layer", 40 * MiB);
    for (sim::NodeIndex i = 0; i < 32; ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(75s));  // the links allow 52 s
    CHECK(static_cast<double>(world.origin_bytes()) <= 1.1 * static_cast<double>(blob.size));
  }

  // What leaves a node costs more of its link than what comes (acknowledgements, headers, repeats):
  // what nobody can pass on in time must not be fetched yet.
  TEST_CASE("thirty-two nodes whose uplinks carry less than comes for two minutes") {
    constexpr double rate = 8e6 / 8;
    sim::SwarmWorld world(
        {.node_count = 32, .seed = 1, .node = {0.93 * rate, rate}, .origin_rate = rate});
    const sim::Blob blob = sim::make_blob("layer", 128 * MiB);
    for (sim::NodeIndex i = 0; i < 32; ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(165s));  // the links allow 140 s
    CHECK(static_cast<double>(world.origin_bytes()) <= 1.1 * static_cast<double>(blob.size));
  }

  TEST_CASE("one, eight or forty nodes with spread starts: upstream sends each byte once") {
    for (const std::size_t count : {1UL, 8UL, 40UL}) {
      for (const Duration spread : {Duration(0ms), Duration(200ms), Duration(2s)}) {
        CAPTURE(count);
        CAPTURE(to_seconds(spread));
        sim::Simulator simulator({.node_count = count, .seed = count});
        REQUIRE(simulator.run_until(sim::converged, 30s));
        const sim::Blob blob = sim::make_blob("layer", 20 * MiB);
        Prng prng(count);
        for (sim::NodeIndex i = 0; i < count; ++i) {
          simulator.pull(i, blob, simulator.now() + Duration(spread * prng.below(100) / 100));
        }
        simulator.run_for(spread);
        REQUIRE(simulator.run_until(sim::pulls_done, 60s));
        finish_times(simulator);
        CHECK(simulator.origin().egress_bytes() == blob.size);
      }
    }
  }

  // Found by random runs 375, 1060 and 1183: who had asked for one blob's extent when it was
  // granted one of another blob took the registrars' silence for their death, and fetched without a
  // claim.
  TEST_CASE("a question that another blob's grant made needless is taken back") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      sim::Simulator simulator(
          {.node_count = 10, .seed = seed, .origin = {.bytes_per_second = 10e6}});
      REQUIRE(simulator.run_until(sim::converged, 30s));
      const sim::Blob large = sim::make_blob("large", 58 * MiB);
      const sim::Blob small = sim::make_blob("small", 7 * MiB);
      simulator.pull(5, small);
      for (sim::NodeIndex i = 1; i < 5; ++i) {
        simulator.pull(i, large, simulator.now() + i * 3ms);
        simulator.pull(i, small, simulator.now() + i * 4ms);
      }
      REQUIRE(simulator.run_until(sim::pulls_done, 60s));
      CHECK(simulator.origin().egress_bytes(small.digest) == small.size);
      CHECK(simulator.origin().egress_bytes(large.digest) == large.size);
    }
  }

  // Found by a random run: 8 MiB left upstream twice.
  TEST_CASE("what was fetched for a waiting reader is not fetched again with its extent") {
    sim::Simulator simulator({.node_count = 7, .seed = 7, .origin = {.bytes_per_second = 10e6}});
    REQUIRE(simulator.run_until(sim::converged, 30s));
    const sim::Blob blob = sim::make_blob("layer", 63 * MiB);
    simulator.pull(6, blob, std::nullopt, {.begin = 54 * MiB});
    REQUIRE(simulator.run_until(sim::pulls_done, 60s));
    finish_times(simulator);
    CHECK(simulator.origin().egress_bytes() == blob.size);
  }

  TEST_CASE("a warm cluster never asks upstream") {
    sim::Simulator simulator({.node_count = 5, .seed = 3});
    REQUIRE(simulator.run_until(sim::converged, 30s));
    const sim::Blob blob = sim::make_blob("layer", 40 * MiB);
    simulator.pull(0, blob);
    REQUIRE(simulator.run_until(sim::pulls_done, 60s));
    simulator.run_for(3s);
    simulator.origin().set_down(true);
    for (sim::NodeIndex i = 1; i < 5; ++i) simulator.pull(i, blob);
    REQUIRE(simulator.run_until(sim::pulls_done, 60s));
    finish_times(simulator);
    CHECK(simulator.origin().egress_bytes() == blob.size);
  }

  TEST_CASE(
      "two runs of one seed give byte-identical traces over 10^5 events, another seed another") {
    const auto run = [](std::uint64_t seed) {
      sim::Simulator simulator(
          {.node_count = 16, .seed = seed, .link = {.loss = 0.02}, .keep_trace = true});
      simulator.run_for(5s);
      for (sim::NodeIndex i = 0; i < 16; ++i) simulator.pull(i, sim::make_blob("layer", 64 * MiB));
      simulator.run_until(sim::pulls_done, 60s);
      while (simulator.events().executed() < 110'000) simulator.run_for(5s);
      CHECK(simulator.trace().lines() >= 100'000);
      return simulator.trace().text();
    };
    const std::string first = run(1);
    CHECK(first == run(1));
    CHECK(first != run(2));
  }
}
