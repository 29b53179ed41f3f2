// Whole downloads in clusters with zones, slow nodes or late nodes.
#include "sim/jobs/job_run.hpp"
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

/// Node i is in zone i % zones, and the first nodes are the holders. Each zone's uplink is as fast
/// as one node, which needs 13 s for the blob.
struct UnevenJob {
  static constexpr std::uint64_t size = 64 * limits::MiB;
  static constexpr double rate = 5e6;

  UnevenJob(std::size_t nodes, std::size_t zones, std::size_t holders, std::uint64_t seed = 1)
      : plan{.seed = seed,
             .blob_bytes = size,
             .healthy_rate = rate,
             .origin_rate = 4 * rate,
             .zone_count = zones} {
    if (zones > 1) plan.uplink_rate = rate;
    for (std::size_t i = 0; i < nodes; ++i) {
      plan.nodes.push_back(
          {.zone = i % zones, .rate = rate, .is_holder = i < holders, .start = 500ms});
      if (i >= holders) plan.nodes.back().ranges = {{0, size}};
    }
  }

  /// The last node gets this share of the rate, and asks first.
  sim::JobNode& slow_first(double share) {
    sim::JobNode& node = plan.nodes.back();
    node.rate *= share;
    node.start = 0s;
    return node;
  }
  void spread_starts(Duration gap) {
    for (std::size_t i = 0; i < plan.nodes.size(); ++i)
      plan.nodes[i].start = static_cast<int>(i) * gap;
  }

  /// Requires every live reader to finish.
  void run() {
    result = sim::run_job(plan);
    for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
      const sim::JobNode& node = plan.nodes[i];
      if (node.is_holder || node.crashes_at) continue;
      const double seconds = to_seconds(result.nodes[i].time.value());
      if (node.rate == rate) slowest = std::max(slowest, seconds * rate / size);
    }
  }
  [[nodiscard]] static double copies(std::uint64_t bytes) {
    return static_cast<double>(bytes) / size;
  }
  [[nodiscard]] double crossed() const { return copies(result.crossing_bytes); }
  [[nodiscard]] double from_origin() const { return copies(result.origin_bytes); }

  sim::JobPlan plan;
  sim::JobResult result;
  double slowest = 0;  ///< of the healthy nodes, over what their link needs
};

}  // namespace

TEST_SUITE("scenario/uneven") {
  TEST_CASE("a blob enters each zone once, from the origin or from one holder") {
    for (const std::uint64_t seed : sim::seeds(4)) {
      CAPTURE(seed);
      UnevenJob job(9, 3, seed % 2, seed);
      job.run();
      CHECK(job.crossed() <= 2.3);
      CHECK(job.slowest <= 1.2);
    }
  }

  TEST_CASE("so it does in eight zones") {
    UnevenJob job(24, 8, 0);
    job.run();
    CHECK(job.crossed() <= 8);
    CHECK(job.slowest <= 1.35);
  }

  TEST_CASE("so do eight files at once, for nodes that start within half a second") {
    for (const std::uint64_t seed : sim::seeds(4)) {
      CAPTURE(seed);
      sim::JobChoices choices;
      choices.nodes = choices.files = 9;
      choices.files_at_once = 8;
      choices.zones = 3;
      choices.holders = 1 - seed % 2;
      choices.slow = choices.uplink = 0;
      choices.mib = 58;
      choices.mbit = 40;
      choices.spread_ms = 500;
      const sim::JobPlan plan = sim::JobPlan::draw(seed, choices);
      CHECK(sim::run_job(plan).crossing_bytes <= plan.blob_bytes * 23 / 10);
    }
  }

  TEST_CASE("a holder sends one copy for readers of slices and of the whole blob together") {
    UnevenJob job(9, 1, 1);
    for (std::uint64_t i = 0; i < 4; ++i) {
      sim::JobNode& node = job.plan.nodes[1 + i];
      node.pattern = sim::ReadPattern::slice;
      node.ranges = {{UnevenJob::size * i / 4, UnevenJob::size * (i + 1) / 4}};
    }
    job.run();
    CHECK(UnevenJob::copies(job.result.nodes[0].sent_bytes) <= 1.15);
    CHECK(job.from_origin() <= 0.05);
    CHECK(job.slowest <= 1.2);
  }

  TEST_CASE("but nobody waits for a reader of a slice that can hardly send") {
    UnevenJob job(4, 1, 1);
    job.plan.origin_rate = UnevenJob::rate / 100;
    sim::JobNode& slow = job.plan.nodes.back();
    slow.upload_rate = UnevenJob::rate / 50;
    slow.pattern = sim::ReadPattern::slice;
    slow.ranges = {{UnevenJob::size / 2, UnevenJob::size}};
    job.run();
    CHECK(job.slowest <= 2);  // the holder must send 1.5 copies
  }

  TEST_CASE("a zone with a holder serves itself") {
    UnevenJob job(9, 3, 3);
    job.run();
    CHECK(job.crossed() <= 0.2);
    CHECK(job.slowest <= 1.2);
  }

  TEST_CASE("a zone whose holder is very slow or dies turns to another") {
    for (const bool dies : {false, true}) {
      CAPTURE(dies);
      UnevenJob job(4, 2, 2);
      job.plan.nodes[3].zone = 0;
      job.plan.origin_rate = UnevenJob::rate / 100;
      if (dies) {
        job.plan.nodes[0].crashes_at = 3s;
      } else {
        job.plan.nodes[0].rate /= 10;
      }
      job.run();
      CHECK(job.slowest <= 2);
    }
  }

  TEST_CASE("the other nodes finish when one of any zone dies") {
    for (const std::size_t victim : {3U, 4U, 5U}) {
      CAPTURE(victim);
      UnevenJob job(9, 3, 0);
      job.plan.nodes[0].start = 400ms;
      job.plan.nodes[victim].crashes_at = 4s;
      job.run();
      CHECK(job.slowest <= 1.5);
      CHECK(job.from_origin() <= 1.1);
    }
  }

  TEST_CASE("with cross_zone: origin, each zone without a holder takes one copy from the origin") {
    for (const std::size_t holders : {0U, 1U}) {
      UnevenJob job(9, 3, holders);
      job.plan.zones_use_origin = true;
      job.run();
      CHECK(job.result.crossing_bytes == 0);
      CHECK(job.from_origin() <= 3.15 - static_cast<double>(holders));
    }
  }

  TEST_CASE("a slow node that asks first does not set the pace") {
    for (const double share : {0.4, 0.1}) {
      for (const std::size_t holders : {0U, 1U}) {
        CAPTURE(share);
        CAPTURE(holders);
        UnevenJob job(4, 1, holders);
        job.plan.cut_into(9, 8);
        job.slow_first(share);
        job.run();
        CHECK(job.slowest <= 1.2);
        CHECK(job.from_origin() <= 1.2 - static_cast<double>(holders));
        CHECK(to_seconds(*job.result.nodes[3].time) <=
              1.2 * UnevenJob::size / (share * UnevenJob::rate));
      }
    }
  }

  TEST_CASE("nor does one whose link has slowed down since its test") {
    UnevenJob job(5, 1, 0);
    job.plan.cut_into(12, 3);
    job.slow_first(0.4);
    job.plan.slows_at_start = true;
    SUBCASE("when all start together") {}
    SUBCASE("when it starts earlier") {
      for (std::size_t i = 0; i < 4; ++i) job.plan.nodes[i].start = 800ms;
    }
    job.run();
    CHECK(job.slowest <= 1.5);
    CHECK(job.from_origin() <= 1.2);
  }

  TEST_CASE("nor does a slow holder, if there is an origin") {
    UnevenJob job(4, 1, 1);
    job.plan.nodes[0].rate *= 0.4;
    job.run();
    CHECK(job.slowest <= 1.35);
  }

  TEST_CASE("a slow node stops its request when a faster one has finished between two statuses") {
    for (const std::uint64_t seed : sim::seeds(8)) {
      CAPTURE(seed);
      UnevenJob job(3, 1, 0, seed);
      job.plan.blob_bytes = 4 * limits::MiB;
      job.plan.healthy_rate = job.plan.origin_rate = 250e6;
      for (sim::JobNode& node : job.plan.nodes) {
        node.rate = job.plan.healthy_rate;
        node.ranges = {{0, job.plan.blob_bytes}};
        node.start = 100ms;
      }
      job.slow_first(0.005);
      for (sim::JobNode& node : job.plan.nodes)
        node.stated_rate = static_cast<std::uint64_t>(node.rate);
      job.run();
      CHECK(job.result.origin_bytes <= job.plan.blob_bytes * 5 / 4);
    }
  }

  TEST_CASE("a slow node goes on fetching if the faster ones have no credential") {
    UnevenJob job(3, 1, 0);
    job.slow_first(0.4);
    job.plan.cut_into(32, 8);
    job.plan.nodes[0].is_keyless = job.plan.nodes[1].is_keyless = true;
    job.run();
    CHECK(job.slowest <= 1.35 / 0.4);
  }

  TEST_CASE("a scarce origin makes no node slow") {
    UnevenJob job(5, 1, 0);
    job.plan.origin_rate = UnevenJob::rate / 4;
    job.run();
    for (const sim::JobNodeResult& node : job.result.nodes) {
      CHECK(!node.stats.is_slow);
      CHECK(static_cast<double>(node.stats.link_rate) ==
            doctest::Approx(UnevenJob::rate).epsilon(0.25));
    }
    CHECK(job.slowest <= 4 * 1.1);
    CHECK(job.from_origin() <= 1.02);
  }

  TEST_CASE("a slow node that states a high rate is not given the fetch") {
    UnevenJob job(6, 1, 0);
    sim::JobNode& liar = job.slow_first(0.1);
    liar.start = 700ms;
    liar.stated_rate = 100 * limits::GiB;
    job.run();
    for (const sim::JobNodeResult& node : job.result.nodes) CHECK(!node.stats.is_slow);
    CHECK(job.slowest <= 1.5);
  }

  TEST_CASE("a node that states a low rate delays no other") {
    UnevenJob job(5, 1, 0);
    job.slow_first(0.99).stated_rate = 64 * limits::KiB;
    job.run();
    CHECK(job.slowest <= 1.2);
  }

  TEST_CASE("nobody waits for late nodes") {
    for (const std::uint64_t files : {1U, 12U}) {
      for (const std::size_t holders : {0U, 1U}) {
        CAPTURE(files);
        CAPTURE(holders);
        UnevenJob job(6, 1, holders);
        job.plan.cut_into(files, 3);
        job.spread_starts(2500ms);
        job.run();
        CHECK(job.slowest <= 1.2);
      }
    }
  }

  TEST_CASE("nor for a late crowd") {
    UnevenJob job(16, 1, 0);
    for (sim::JobNode& node : job.plan.nodes) node.start = 6s;
    job.plan.nodes[0].start = 0s;
    job.run();
    CHECK(job.slowest <= 1.35);
  }

  TEST_CASE("a node that is a second late for a long download keeps up with the others") {
    UnevenJob job(7, 1, 0);
    job.plan.cut_into(8, 8);
    job.spread_starts(200ms);
    job.run();
    CHECK(job.result.nodes.back().stats.relayed_bytes >= UnevenJob::size / 2);
    CHECK(job.slowest <= 1.12);
  }

  TEST_CASE("a late node that has caught up gets its bytes in pieces") {
    UnevenJob job(3, 1, 0);
    job.plan.origin_rate = UnevenJob::rate / 2;
    job.plan.nodes[2].start = 4s;
    job.run();
    CHECK(job.result.nodes[2].stats.relayed_bytes >= UnevenJob::size / 2);
  }

  TEST_CASE("late nodes pass one ahead that dies, sends wrong bytes or has slowed down") {
    for (const int trouble : {0, 1, 2}) {
      CAPTURE(trouble);
      UnevenJob job(5, 1, 0);
      job.spread_starts(2s);
      job.plan.slows_at_start = true;
      sim::JobNode& second = job.plan.nodes[1];
      if (trouble == 0) second.crashes_at = 7s;
      second.is_corrupt = trouble == 1;
      second.rate *= trouble == 2 ? 0.1 : 0.99;
      job.run();
      CHECK(job.slowest <= 1.5);
      CHECK(job.from_origin() <= 1.2);
    }
  }

  TEST_CASE("a fetcher whose link is full is not compared with another node") {
    UnevenJob job(7, 1, 0);
    job.run();
    CHECK(std::ranges::count_if(job.result.nodes, [](const sim::JobNodeResult& node) {
            return node.traffic.from_origin > 0;
          }) == 1);
    CHECK(job.slowest <= 1.05);
  }

  TEST_CASE("a lone fetcher does not pause between two extents") {
    UnevenJob job(1, 1, 0);
    job.run();
    CHECK(job.slowest <= 1.03);
  }

  TEST_CASE("a fetcher does not wait for its only peer") {
    UnevenJob job(2, 1, 0);
    job.plan.nodes[0].start = 0s;
    job.plan.nodes[1].rate /= 10;
    job.run();
    CHECK(job.slowest <= 1.5);
  }
}
