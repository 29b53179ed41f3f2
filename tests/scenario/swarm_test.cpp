// Cold pulls of a whole cluster while registrars, claimants, relay hops and upstream fail: sixteen
// nodes in every test run, more in ./dev soak swarm (WAGGLE_SIM_SWARM).
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <vector>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;
constexpr double egress_max = 1.10;

std::size_t cluster_size() {
  const char* count = std::getenv("WAGGLE_SIM_SWARM");
  return count == nullptr ? 16 : std::strtoull(count, nullptr, 10);
}

/// A cluster at rest in which everybody begins to pull one blob within `spread`.
struct FlashCrowd {
  sim::Simulator simulator;
  sim::Blob blob;
  TimePoint began;
  std::set<sim::NodeIndex> liars;

  /// @param holders  so many have it, and everybody knows, before the others begin
  explicit FlashCrowd(std::uint64_t seed, std::uint64_t mib = 64, Duration spread = 0s,
                      sim::NodeIndex holders = 0)
      : simulator({.node_count = cluster_size(), .seed = seed, .check_every = 4096}),
        blob(sim::make_blob("layer", mib * MiB)) {
    REQUIRE(simulator.run_until(sim::converged, 60s));
    for (sim::NodeIndex i = 0; i < holders; ++i) simulator.pull(i, blob, simulator.now());
    const auto holders_have_it = [holders](sim::Simulator& sim) {
      for (sim::NodeIndex i = 0; i < holders; ++i)
        if (!sim.node(i)->pulls_done()) return false;
      return true;
    };
    REQUIRE(simulator.run_until(holders_have_it, 60s));
    if (holders > 0) simulator.run_for(3s);
    began = simulator.now();
    Prng prng(seed);
    for (sim::NodeIndex i = holders; i < simulator.size(); ++i)
      simulator.pull(i, blob, began + Duration(spread * prng.below(100) / 100));
  }

  [[nodiscard]] double egress() {
    return static_cast<double>(simulator.origin().egress_bytes()) / static_cast<double>(blob.size);
  }
  /// `extents` more than the blob itself.
  [[nodiscard]] double egress_with(std::uint64_t extents) const {
    return 1 + static_cast<double>(extents * limits::extent_bytes) / static_cast<double>(blob.size);
  }
  /// Whoever is no registrar, evenly spread.
  [[nodiscard]] std::vector<sim::NodeIndex> hops(std::size_t count) const {
    const auto registrars = simulator.registrars(blob.digest);
    std::vector<sim::NodeIndex> chosen;
    for (sim::NodeIndex i = 1; chosen.size() < count; ++i) {
      const auto node =
          static_cast<sim::NodeIndex>(i * simulator.size() / (count + 4) % simulator.size());
      if (std::find(registrars.begin(), registrars.end(), node) == registrars.end())
        chosen.push_back(node);
    }
    return chosen;
  }
  void lie(sim::NodeIndex node, sim::Lie lie) {
    simulator.node(node)->lie(lie);
    liars.insert(node);
  }
  /// Of one that fetches from upstream after 300 ms, the uplink has this share of its rate from
  /// then.
  void slow_a_claimant(double share) {
    simulator.run_for(300ms);
    const auto fetching = simulator.origin().fetching();
    REQUIRE_FALSE(fetching.empty());
    simulator.faults().slow_uplink(*fetching.begin(), share);
  }
  /// Everybody who is up and honest has the whole blob; the checkers saw to it that it is true.
  void all_finish(Duration budget) {
    const auto is_done = [this](sim::Simulator& sim) {
      for (sim::NodeIndex i = 0; i < sim.size(); ++i) {
        if (sim.node(i) == nullptr || liars.contains(i)) continue;
        if (sim.node(i)->pulls().empty() || !sim.node(i)->pulls_done()) return false;
      }
      return true;
    };
    REQUIRE(simulator.run_until(is_done, budget));
    for (sim::NodeIndex i = 0; i < simulator.size(); ++i) {
      if (simulator.node(i) == nullptr || liars.contains(i)) continue;
      CAPTURE(i);
      CHECK(simulator.node(i)->pulls().back().finished.has_value());
    }
    MESSAGE(simulator.size(), " nodes: all finished at ",
            to_seconds(simulator.now().time_since_epoch()), " s, egress ", egress());
  }
};

}  // namespace

TEST_SUITE("scenario/swarm") {
  TEST_CASE(
      "a flash crowd, and one that comes within two seconds: each byte leaves upstream once") {
    for (const Duration spread : {Duration(0s), Duration(2s)}) {
      CAPTURE(to_seconds(spread));
      FlashCrowd crowd(1, 64, spread);
      crowd.simulator.run_for(spread);
      crowd.all_finish(60s);
      CHECK(crowd.egress() <= 1.02);
    }
  }

  TEST_CASE("one holder, and all others want it: it sends the blob about once") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      FlashCrowd crowd(seed, 64, 0s, 1);
      crowd.all_finish(30s);
      sim::Simulator& simulator = crowd.simulator;
      std::uint64_t relayed = 0;
      for (sim::NodeIndex i = 1; i < simulator.size(); ++i)
        relayed += simulator.node(i)->core().exchange().stats().relayed_bytes;
      // Each its share apart.
      CHECK(relayed >= crowd.blob.size * (simulator.size() - 2) * 9 / 10);
      const auto sent = simulator.node(0)->core().exchange().stats().upload_bytes;
      const double copies = static_cast<double>(sent) / static_cast<double>(crowd.blob.size);
      MESSAGE("sent ", copies, " times by ", to_seconds(simulator.now() - crowd.began), " s");
      CHECK(copies <= 1.1);
      CHECK(crowd.egress() <= 1);
    }
  }

  TEST_CASE("the registrars crash one after the other in a cold pull") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      FlashCrowd crowd(seed);
      const auto registrars = crowd.simulator.registrars(crowd.blob.digest);
      for (const sim::NodeIndex node : registrars) {
        crowd.simulator.run_for(500ms);
        crowd.simulator.faults().crash(node);
      }
      crowd.all_finish(60s);
      // The next three stand in, and may not know of two extents that are under way.
      CHECK(crowd.egress() <= crowd.egress_with(2));
    }
  }

  TEST_CASE("claimants that get no more bytes, one after the other") {
    FlashCrowd crowd(3);
    for (int i = 0; i < 3; ++i) {
      crowd.simulator.run_for(600ms);
      const auto fetching = crowd.simulator.origin().fetching();
      if (!fetching.empty()) crowd.simulator.faults().stall(*fetching.begin());
    }
    crowd.all_finish(60s);
    CHECK(crowd.egress() <= crowd.egress_with(3));
  }

  TEST_CASE("a claimant with a quarter of the uplink costs time, not bytes") {
    FlashCrowd crowd(4);
    crowd.slow_a_claimant(0.25);
    crowd.all_finish(30s);
    CHECK(crowd.egress() <= crowd.egress_with(1));
  }

  TEST_CASE("a claimant with a hundredth of the uplink is left behind") {
    FlashCrowd crowd(4);
    crowd.slow_a_claimant(0.01);
    crowd.all_finish(20s);
    CHECK(crowd.egress() <= crowd.egress_with(3));
  }

  TEST_CASE("relay hops that stand still, one after the other") {
    FlashCrowd crowd(5);
    for (const sim::NodeIndex node : crowd.hops(5)) {
      crowd.simulator.run_for(300ms);
      crowd.simulator.faults().pause(node, 2s);
    }
    crowd.all_finish(60s);
    CHECK(crowd.egress() <= crowd.egress_with(1));  // of those that were fetching
  }

  TEST_CASE("relay hops that are killed, one after the other") {
    FlashCrowd crowd(6, 128);
    for (const sim::NodeIndex node : crowd.hops(5)) {
      crowd.simulator.run_for(400ms);
      crowd.simulator.faults().crash(node);
    }
    crowd.all_finish(60s);
    // Those among them that were fetching take what they had of their extents along.
    CHECK(crowd.egress() <= std::max(egress_max, crowd.egress_with(2)));
  }

  TEST_CASE("relay hops that pass nothing on, or wrong bytes: the others repair") {
    for (const sim::Lie lie : {sim::Lie::silent_hop, sim::Lie::false_hop}) {
      CAPTURE(static_cast<int>(lie));
      FlashCrowd crowd(7);
      for (const sim::NodeIndex node : crowd.hops(3)) {
        crowd.simulator.run_for(300ms);
        crowd.lie(node, lie);
      }
      crowd.all_finish(60s);
      CHECK(crowd.egress() <= egress_max);
    }
  }

  TEST_CASE("hops killed, stalled, slowed, silent and lying one after the other") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      FlashCrowd crowd(100 + seed, 128);
      const auto hops = crowd.hops(5);
      crowd.simulator.run_for(400ms);
      crowd.simulator.faults().crash(hops[0]);
      crowd.simulator.run_for(400ms);
      crowd.simulator.faults().pause(hops[1], 2s);
      crowd.simulator.run_for(400ms);
      crowd.simulator.faults().slow_uplink(hops[2], 0.05);
      crowd.simulator.run_for(400ms);
      crowd.lie(hops[3], sim::Lie::silent_hop);
      crowd.simulator.run_for(400ms);
      crowd.lie(hops[4], sim::Lie::false_hop);
      crowd.all_finish(90s);
      CHECK(crowd.egress() <= std::max(egress_max, crowd.egress_with(2)));
    }
  }

  TEST_CASE("429 for the whole cluster in the middle of a cold pull: all wait, and finish") {
    FlashCrowd crowd(8);
    crowd.simulator.run_for(500ms);
    crowd.simulator.faults().origin_status(429, 1s);
    crowd.simulator.run_for(3s);
    crowd.simulator.faults().origin_status(200);
    crowd.all_finish(60s);
    CHECK(crowd.egress() <= egress_max);
  }
}
