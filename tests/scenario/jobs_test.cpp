// Generated jobs with zones, uneven rates, late starts and partial readers.
// `tests/sim/sim_jobs SEED` in the build directory plays one of them.
#include "sim/jobs/job_bounds.hpp"
#include "sim/jobs/job_run.hpp"
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace waggle;

namespace {

/// Two equal nodes at 10 MB/s in a zone each. Node 1 reads all 32 MiB, and node 0 holds them.
sim::JobPlan job_across_two_zones() {
  constexpr std::uint64_t size = 32 * limits::MiB;
  return {.seed = 1,
          .blob_bytes = size,
          .healthy_rate = 10e6,
          .origin_rate = 10e6,
          .zone_count = 2,
          .nodes = {{.zone = 0, .rate = 10e6, .is_holder = true},
                    {.zone = 1, .rate = 10e6, .ranges = {{0, size}}}}};
}

std::uint64_t touched_chunk_bytes(const BlobLayout& layout, const sim::JobNode& node) {
  std::set<ChunkIndex> chunks;
  for (const sim::BlobRange& range : node.ranges) {
    const std::uint32_t last = to_value(layout.chunk_at(range.end - 1));
    for (auto i = to_value(layout.chunk_at(range.begin)); i <= last; ++i)
      chunks.insert(ChunkIndex{i});
  }
  std::uint64_t bytes = 0;
  for (const ChunkIndex chunk : chunks) bytes += layout.chunk_size(chunk);
  return bytes;
}

}  // namespace

TEST_SUITE("scenario/jobs") {
  TEST_CASE("each node receives about what it reads, and the origin sends about one copy") {
    for (const std::uint64_t seed : sim::seeds(200)) {
      CAPTURE(seed);
      const auto plan = sim::JobPlan::draw(seed);
      const auto result = sim::run_job(plan);
      std::string failures;
      for (const auto& violation : sim::violations_of(plan, result))
        failures += violation.kind + ": " + violation.detail + "\n";
      if (failures.empty()) continue;
      FAIL_CHECK(plan.describe() << "\n"
                                 << sim::job_table(plan, result) << failures
                                 << "replay: build-quick/tests/sim/sim_jobs " << seed);
    }
  }

  TEST_CASE("readers that are stopped at random moments finish later, and leave nothing taken") {
    for (const std::uint64_t seed : sim::seeds(40)) {
      auto plan = sim::JobPlan::draw(seed);
      plan.draw_stops();
      for (const auto& violation : sim::violations_of(plan, sim::run_job(plan))) {
        FAIL_CHECK(violation.kind << ": " << violation.detail
                                  << "\nreplay: build-quick/tests/sim/sim_jobs --stops " << seed);
      }
    }
  }

  TEST_CASE("a wide job keeps its bounds on bytes and leaves nothing taken") {
    for (const std::uint64_t seed : sim::seeds(30)) {
      auto plan = sim::JobPlan::draw(seed, {.nodes_max = 12, .is_wide = true});
      if (seed % 3 == 0) plan.draw_stops();
      for (const auto& violation : sim::violations_of(plan, sim::run_job(plan))) {
        FAIL_CHECK(violation.kind << ": " << violation.detail
                                  << "\nreplay: build-quick/tests/sim/sim_jobs " << seed
                                  << " --wide --nodes-max=12"
                                  << std::string(seed % 3 == 0 ? " --stops" : ""));
      }
    }
  }

  TEST_CASE("nodes that all read a blob in ranges keep up with their links") {
    for (const std::uint64_t holders : {0U, 1U}) {
      for (const std::uint64_t nodes : {4U, 8U}) {
        auto plan = sim::JobPlan::draw(1, {.nodes = nodes,
                                           .mib = 64,
                                           .mbit = 80,
                                           .zones = 1,
                                           .holders = holders,
                                           .slow = 0,
                                           .spread_ms = 50,
                                           .pattern = sim::ReadPattern::whole_ranges});
        plan.ranges_at_once = 1;
        const auto result = sim::run_job(plan);
        INFO(sim::job_table(plan, result));
        for (std::size_t i = 0; i < nodes; ++i) {
          if (plan.nodes[i].is_holder) continue;
          CHECK(result.nodes[i].time.value() <= sim::time_bound(plan, plan.nodes[i]) * 5 / 4);
        }
      }
    }
  }

  TEST_CASE("the chunks that a drawn reader touches fit into its bound") {
    for (const std::uint64_t seed : sim::seeds(2000)) {
      CAPTURE(seed);
      const auto plan = sim::JobPlan::draw(seed, {.nodes_max = 64});
      for (const sim::JobNode& node : plan.nodes) {
        CHECK(node.ranges.empty() == node.is_holder);
        CHECK(touched_chunk_bytes(BlobLayout(plan.blob_bytes), node) <=
              sim::received_bytes_max(node).value_or(plan.blob_bytes));
      }
    }
  }

  TEST_CASE("a zone's uplink limits and counts only the bytes that cross it") {
    for (const std::size_t zone : {0U, 1U}) {
      CAPTURE(zone);
      auto plan = job_across_two_zones();
      plan.uplink_rate = 5e6;
      plan.nodes[1].zone = zone;
      plan.nodes[1].is_keyless = true;  // or it would probe its link with a chunk from the origin
      const auto result = sim::run_job(plan);
      const auto seconds = doctest::Approx(zone == 0 ? 3.36 : 6.71).epsilon(0.05);
      CHECK(to_seconds(result.nodes[1].time.value()) == seconds);
      CHECK(to_seconds(sim::time_bound(plan, plan.nodes[1])) == seconds);
      CHECK(result.nodes[1].traffic.received() == plan.blob_bytes);
      CHECK(result.crossing_bytes == zone * plan.blob_bytes);
      CHECK(sim::crossing_bytes_bound(plan) == zone * plan.blob_bytes);
    }
  }

  TEST_CASE("a seed gives the same job and the same result again") {
    const auto table_of = [](std::uint64_t seed) {
      const auto plan = sim::JobPlan::draw(seed);
      return sim::job_table(plan, sim::run_job(plan));
    };
    CHECK(table_of(3) == table_of(3));
    CHECK(table_of(3) != table_of(4));
  }
}
