// Whole downloads in clusters with zones or a slow node.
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

  TEST_CASE("so it does in more zones than form one chain") {
    UnevenJob job(24, 8, 0);
    job.run();
    CHECK(job.crossed() <= 8);
    CHECK(job.slowest <= 1.35);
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

  TEST_CASE("a fetcher does not wait for its only peer") {
    UnevenJob job(2, 1, 0);
    job.plan.nodes[0].start = 0s;
    job.plan.nodes[1].rate /= 10;
    job.run();
    CHECK(job.slowest <= 1.5);
  }
}
