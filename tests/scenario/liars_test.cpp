// One liar among five: the four others finish with the truth, ban it and nobody else, and upstream
// sends no more than docs/internals/verification.md says.
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;
constexpr sim::NodeIndex liar = 2;
constexpr sim::NodeIndex honest[] = {0, 1, 3, 4};
constexpr std::uint64_t blob_bytes = 60 * MiB;

/// Five nodes, one liar; the story before the lie, and what must hold after it.
class Story {
 public:
  explicit Story(std::uint64_t seed, std::size_t node_count = 5)
      : simulator({.node_count = node_count, .seed = seed}),
        blob(sim::make_blob("layer", blob_bytes)) {
    REQUIRE(simulator.run_until(sim::converged, 30s));
  }

  /// The nodes pull it while everybody is honest.
  void warm(std::initializer_list<sim::NodeIndex> holders) {
    for (const sim::NodeIndex i : holders) simulator.pull(i, blob);
    REQUIRE(simulator.run_until(sim::pulls_done, 30s));
    simulator.run_for(35s);  // their swarms have closed
    warm_egress = simulator.origin().egress_bytes();
  }

  /// All honest nodes (and the liar, if it has a use for it) pull it, and finish in time.
  void pull_all(Duration budget, bool liar_pulls = true) {
    const TimePoint begin = simulator.now();
    for (sim::NodeIndex i = 0; i < simulator.size(); ++i) {
      if (i != liar || liar_pulls) simulator.pull(i, blob);
    }
    CHECK(simulator.run_until([](sim::Simulator& sim) { return honest_done(sim); }, budget));
    for (const sim::NodeIndex i : honest) {
      CAPTURE(i);
      const sim::Pull& pull = simulator.node(i)->pulls().back();
      REQUIRE(pull.finished.has_value());
      longest = std::max(longest, *pull.finished - begin);
    }
    simulator.run_for(1s);
    for (const sim::NodeIndex i : honest) CHECK(simulator.disk(i).blobs.contains(blob.digest));
  }

  [[nodiscard]] std::uint64_t egress() { return simulator.origin().egress_bytes() - warm_egress; }
  /// How many honest nodes ban the liar; a ban of anybody else fails.
  [[nodiscard]] std::size_t bans() {
    std::size_t count = 0;
    for (const sim::NodeIndex i : honest) {
      CAPTURE(i);
      for (const NodeId& node : simulator.node(i)->core().exchange().banned(simulator.now())) {
        CHECK(simulator.index_of(node) == liar);
        ++count;
      }
    }
    return count;
  }

  static bool honest_done(sim::Simulator& sim) {
    for (const sim::NodeIndex i : honest) {
      if (!sim.node(i)->pulls_done()) return false;
    }
    return true;
  }

  sim::Simulator simulator;
  sim::Blob blob;
  std::uint64_t warm_egress = 0;
  Duration longest{0};
};

}  // namespace

TEST_SUITE("scenario/liars") {
  TEST_CASE("wrong bytes in a cold swarm: the liar's own CREC convicts it") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.simulator.node(liar)->lie(sim::Lie::bytes);
      story.pull_all(30s);
      const auto& stats = story.simulator.node(liar)->core().exchange().stats();
      CHECK((story.bans() >= 1 || stats.upload_bytes == 0));
      CHECK(story.egress() <= blob_bytes + 2 * limits::extent_bytes);
    }
  }

  TEST_CASE("wrong bytes from the only holder: banned at the first chunk, then upstream once") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.warm({liar});
      story.simulator.node(liar)->lie(sim::Lie::bytes);
      story.pull_all(10s, false);
      CHECK(story.bans() == 4);
      CHECK(story.egress() <= blob_bytes + limits::extent_bytes);
    }
  }

  TEST_CASE("wrong bytes from one of two holders: the other's are enough") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.warm({0, liar});
      story.simulator.node(liar)->lie(sim::Lie::bytes);
      story.pull_all(10s, false);
      CHECK(story.bans() >= 1);
      CHECK(story.egress() <= limits::extent_bytes);
    }
  }

  TEST_CASE("one wrong entry in the list of the only holder convicts it") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.warm({liar});
      story.simulator.node(liar)->lie(sim::Lie::midstate);
      story.pull_all(15s, false);
      CHECK(story.bans() == 4);
      CHECK(story.egress() <= blob_bytes + limits::extent_bytes);
    }
  }

  TEST_CASE("one wrong entry in the list of one of two holders: the other's list is taken") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.warm({0, liar});
      story.simulator.node(liar)->lie(sim::Lie::midstate);
      story.pull_all(15s, false);
      (void)story.bans();
      CHECK(story.egress() <= blob_bytes + limits::extent_bytes);
    }
  }

  TEST_CASE("a list forged forwards, alone or beside a true one: at most one more blob") {
    // 19 failed once: two nodes gave the list up, and kept what it had let pass under a true one.
    std::vector<std::uint64_t> seeds = sim::seeds(2);
    seeds.push_back(19);
    for (const bool alone : {true, false}) {
      for (const std::uint64_t seed : seeds) {
        CAPTURE(alone);
        CAPTURE(seed);
        Story story(seed);
        if (alone) {
          story.warm({liar});
        } else {
          story.warm({0, liar});
        }
        story.simulator.node(liar)->lie(sim::Lie::forged_list);
        story.pull_all(30s, false);
        CHECK((!alone || story.bans() == 4));
        (void)story.bans();
        CHECK(story.egress() <= 2 * blob_bytes);
      }
    }
  }

  TEST_CASE("a holder that holds nothing and never answers costs seconds") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.simulator.node(liar)->lie(sim::Lie::mute_holder);
      story.simulator.node(liar)->pretend(story.blob);
      story.simulator.run_for(2s);
      story.pull_all(15s, false);
      CHECK(story.bans() == 0);
      CHECK(story.egress() <= blob_bytes + limits::extent_bytes);
    }
  }

  TEST_CASE("a holder that rejects every chunk costs no time") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.simulator.node(liar)->lie(sim::Lie::rejecting_holder);
      story.simulator.node(liar)->pretend(story.blob);
      story.simulator.run_for(2s);
      story.pull_all(15s, false);
      CHECK(story.bans() == 0);
      CHECK(story.egress() <= blob_bytes + limits::extent_bytes);
    }
  }

  TEST_CASE("claims that are never served: the others take them over") {
    for (const sim::Lie lie : {sim::Lie::idle_claimant, sim::Lie::boasting_claimant}) {
      for (const std::uint64_t seed : sim::seeds(2)) {
        CAPTURE(seed);
        Story story(seed);
        story.simulator.node(liar)->lie(lie);
        story.pull_all(40s);
        CHECK(story.bans() == 0);
        CHECK(story.egress() <= 2 * blob_bytes);
      }
    }
  }

  TEST_CASE("a signed wrong CREC: the blob is fetched once more, by one, and its signer banned") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      story.simulator.origin().set_variant_for(liar, 5);
      story.pull_all(60s);
      if (story.simulator.node(liar)->upstream_bytes() == 0) continue;  // it got no claim
      CHECK(story.bans() >= 3);
      // The liar itself may be the one to fetch first, and then finds its own way poisoned.
      CHECK(story.egress() <= 3 * blob_bytes + 2 * limits::extent_bytes);
      for (const sim::NodeIndex i : honest) {
        const auto& exchange = story.simulator.node(i)->core().exchange();
        CHECK(exchange.is_tainted(story.simulator.now(), story.blob.digest));
      }
    }
  }

  TEST_CASE("sixteen nodes with a refuted digest fetch it once more, not sixteen times") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      sim::Simulator simulator({.node_count = 16, .seed = seed});
      REQUIRE(simulator.run_until(sim::converged, 30s));
      const sim::Blob blob = sim::make_blob("layer", blob_bytes);
      simulator.origin().set_variant(7);
      for (sim::NodeIndex i = 0; i < 16; ++i) simulator.pull(i, blob);
      const auto is_tainted = [&](sim::Simulator& sim) {
        for (sim::NodeIndex i = 0; i < 16; ++i) {
          if (sim.node(i)->core().exchange().is_tainted(sim.now(), blob.digest)) return true;
        }
        return false;
      };
      REQUIRE(simulator.run_until(is_tainted, 30s));
      simulator.origin().set_variant(sim::true_bytes);
      REQUIRE(simulator.run_until(sim::pulls_done, 60s));
      for (sim::NodeIndex i = 0; i < 16; ++i) {
        CAPTURE(i);
        CHECK(simulator.node(i)->pulls().back().finished.has_value());
        // A single fetcher cannot show that the origin gave it the wrong bytes.
        CHECK(simulator.node(i)->core().exchange().banned(simulator.now()).size() <= 1);
      }
      // Whoever still lacks chunks when the first discards what it had fetches those once more.
      CHECK(simulator.origin().egress_bytes() <= 3 * blob.size);
    }
  }

  TEST_CASE("a flood of claims and announcements slows nobody down") {
    for (const std::uint64_t seed : sim::seeds(2)) {
      CAPTURE(seed);
      Story story(seed);
      sim::Node& node = *story.simulator.node(liar);
      for (std::uint64_t i = 0; i < 5'000; ++i) {
        node.pretend(sim::make_blob("fake" + std::to_string(i), MiB + i));
      }
      for (std::uint64_t i = 0; i < 500; ++i) {
        node.pull(sim::make_blob("wanted" + std::to_string(i), MiB + i), "http://nowhere:1");
      }
      story.pull_all(30s, false);
      CHECK(story.bans() == 0);
      CHECK(story.egress() == blob_bytes);
    }
  }
}
