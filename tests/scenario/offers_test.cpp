// Jobs that each need one rule of the scheduler (docs/internals/scheduler.md). Times are simulated.
#include "sim/jobs/job_bounds.hpp"
#include "sim/jobs/job_run.hpp"
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <initializer_list>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;

constexpr double link_rate = 25e6;
constexpr std::uint64_t job_bytes = 32 * MiB;

/// A node that reads the whole blob in one request.
sim::JobNode whole_reader(std::size_t zone = 0, Duration start = {}, double rate = link_rate) {
  return {.zone = zone, .rate = rate, .start = start, .ranges = {{0, job_bytes}}};
}

sim::JobNode range_reader(Duration start, double rate = link_rate) {
  sim::JobNode node{.rate = rate, .start = start, .pattern = sim::ReadPattern::whole_ranges};
  for (std::uint64_t at = 0; at < job_bytes; at += 4 * MiB)
    node.ranges.push_back({at, at + 4 * MiB});
  return node;
}

sim::JobPlan offers_job(std::initializer_list<sim::JobNode> nodes) {
  sim::JobPlan plan{.seed = 1,
                    .blob_bytes = job_bytes,
                    .healthy_rate = link_rate,
                    .origin_rate = 4 * link_rate,
                    .ranges_at_once = 4,
                    .nodes = nodes};
  for (const sim::JobNode& node : nodes) plan.zone_count = std::max(plan.zone_count, node.zone + 1);
  return plan;
}

/// Plays the job. It must keep its bounds on bytes, and its healthy nodes `factor` times their
/// time.
sim::JobResult check_job(const sim::JobPlan& plan, double factor) {
  sim::JobResult result = sim::run_job(plan);
  INFO(sim::job_table(plan, result));
  for (const auto& violation : sim::violations_of(plan, result))
    FAIL_CHECK(violation.kind << ": " << violation.detail);
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const sim::JobNode& node = plan.nodes[i];
    if (node.is_holder || !node.is_sound() || node.rate < plan.healthy_rate) continue;
    CHECK(to_seconds(result.nodes[i].time.value_or(1h)) <=
          factor * to_seconds(sim::time_bound(plan, node)));
  }
  return result;
}

/// A small generated job, as `sim_jobs SEED --wide --nodes-max=10 --mib=16` draws it.
sim::JobPlan drawn_job(std::uint64_t seed) {
  return sim::JobPlan::draw(seed, {.nodes_max = 10, .mib = 16, .is_wide = true});
}

/// Plays the job. Nothing may leak, and every read of a sound node must end.
sim::JobResult check_ends(const sim::JobPlan& plan) {
  INFO(plan.describe());
  sim::JobResult result = sim::run_job(plan);
  for (const auto& violation : sim::violations_of(plan, result))
    FAIL_CHECK(violation.kind << ": " << violation.detail);
  return result;
}

/// Each sound node of a drawn job with faults must have its bytes within `limit`.
void check_faults(std::uint64_t seed, Duration limit) {
  auto plan = drawn_job(seed);
  plan.draw_faults();
  const auto result = check_ends(plan);
  INFO(plan.describe());
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    if (plan.nodes[i].is_sound() && !plan.nodes[i].is_holder)
      CHECK(to_seconds(result.nodes[i].time.value_or(1h)) <= to_seconds(limit));
  }
}

/// Five nodes at 10 Gb/s read 1 GiB, which is more than their buffers hold.
sim::JobPlan large_job() {
  constexpr double rate = 1.25e9;
  auto plan = offers_job({});
  plan.blob_bytes = 1024 * MiB;
  plan.healthy_rate = plan.origin_rate = rate;
  plan.nodes.assign(5, {.rate = rate, .ranges = {{0, plan.blob_bytes}}});
  return plan;
}

}  // namespace

TEST_SUITE("scenario/offers") {
  TEST_CASE("equal nodes keep their links full") {
    auto plan = offers_job({});
    plan.nodes.assign(24, whole_reader());
    check_job(plan, 1.15);
  }

  TEST_CASE("a slow node that has requested ranges leaves them to faster ones") {
    check_job(offers_job({range_reader(0ms, link_rate / 10), range_reader(100ms),
                          range_reader(100ms), range_reader(100ms)}),
              2);
  }

  TEST_CASE("a slow node fetches again if the origin refuses the faster ones") {
    auto plan = offers_job({whole_reader(0, 0ms, link_rate * 0.4)});
    sim::JobNode keyless = whole_reader(0, 200ms);
    keyless.is_keyless = true;
    plan.nodes.insert(plan.nodes.end(), 12, keyless);
    check_job(plan, 1.2 / 0.4);
  }

  TEST_CASE("one of two nodes finds out that the other is the slow one") {
    check_job(offers_job({whole_reader(0, 0ms, link_rate / 10), whole_reader(0, 100ms)}), 1.5);
    const sim::JobNode holder{.rate = link_rate / 10, .is_holder = true};
    check_job(offers_job({holder, whole_reader()}), 1.5);
  }

  TEST_CASE("a slow holder in another zone supplies a reader of short ranges") {
    sim::JobNode reader{.zone = 1, .rate = link_rate, .pattern = sim::ReadPattern::slice_ranges};
    reader.ranges = {{8 * MiB, 9 * MiB}};
    const sim::JobNode holder{.rate = link_rate * 0.4, .is_holder = true};
    auto plan = offers_job({holder, reader});
    plan.idle_count = 4;
    check_job(plan, 2.5);
  }

  TEST_CASE("a node that joins its zone's holder late exports what the other zone waits for") {
    const sim::JobNode holder{.rate = link_rate, .is_holder = true};
    const auto result =
        check_job(offers_job({holder, whole_reader(1), whole_reader(0, 500ms)}), 1.2);
    CHECK(result.crossing_bytes <= job_bytes * 11 / 10);
  }

  TEST_CASE("a frozen holder does not keep its only taker from the origin") {
    const sim::JobNode holder{.rate = link_rate, .is_holder = true, .freezes_at = 100ms};
    check_job(offers_job({holder, range_reader(0ms)}), 4);
  }

  TEST_CASE("a stated rate that is too low does not limit the links") {
    auto plan = offers_job({whole_reader(), whole_reader(), whole_reader()});
    for (sim::JobNode& node : plan.nodes) node.stated_rate = link_rate / 10;
    check_job(plan, 1.5);
  }

  TEST_CASE("beside nodes that crash, freeze or lie, no reader waits for 8 s") {
    for (const std::uint64_t seed : sim::seeds(120)) {
      auto plan = drawn_job(seed);
      plan.draw_faults();
      const auto result = check_ends(plan);
      INFO(plan.describe());
      for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
        // The slowest links take half a second for a chunk, and a liar makes them repeat some.
        if (plan.nodes[i].is_sound() && plan.nodes[i].rate >= plan.healthy_rate)
          CHECK(to_seconds(result.nodes[i].worst_gap) < 8);
      }
    }
  }

  TEST_CASE("on narrow, long, misstated and collapsing links, every read ends") {
    for (const std::uint64_t seed : sim::seeds(30)) {
      auto plan = drawn_job(seed);
      plan.draw_hardships();
      check_ends(plan);
    }
  }

  TEST_CASE("if only holders have the blob, every read ends") {
    for (const std::uint64_t seed : sim::seeds(40)) {
      auto plan =
          sim::JobPlan::draw(seed, {.nodes_max = 5, .mib = 16, .holders = 1, .is_wide = true});
      plan.lacks_origin = true;
      check_ends(plan);
    }
  }

  TEST_CASE("a frozen node is not counted on for what it was fetching") { check_faults(71, 5s); }
  TEST_CASE("a frozen importer is not counted on") { check_faults(196, 6s); }
  TEST_CASE("a frozen holder does not keep a slower one from being used") {
    check_faults(456, 12s);
  }
  TEST_CASE("a complete chunk that nobody can prove is fetched") { check_faults(97, 5s); }
  TEST_CASE("a partial chunk that has lost its sender is fetched") { check_faults(633, 2s); }

  TEST_CASE("zones behind narrow uplinks import different cells and exchange them") {
    auto plan = offers_job({whole_reader(3)});
    for (std::size_t i = 0; i < 23; ++i) plan.nodes.push_back(whole_reader(i % 4));
    plan.uplink_rate = link_rate;
    check_job(plan, 1.7);
  }

  TEST_CASE("readers that wait behind each other on a full link import nothing") {
    constexpr double rate = 5e6;
    auto plan = offers_job({});
    plan.healthy_rate = rate;
    plan.zone_count = 2;
    plan.ranges_at_once = 8;
    for (std::size_t i = 0; i < 8; ++i) {
      sim::JobNode node{.zone = i % 2, .rate = rate, .is_holder = i < 2};
      node.pattern = sim::ReadPattern::whole_ranges;
      for (std::uint64_t at = 0; at < job_bytes && !node.is_holder; at += MiB)
        node.ranges.push_back({at, at + MiB});
      plan.nodes.push_back(node);
    }
    CHECK(check_job(plan, 1.2).crossing_bytes <= job_bytes / 10);
  }

  TEST_CASE("a zone whose readers are all overdue imports at most two copies") {
    auto plan = offers_job({});
    plan.nodes.assign(8, {.rate = link_rate, .is_holder = true});
    plan.blob_bytes = 4 * MiB;
    plan.zone_count = 2;
    plan.uplink_rate = link_rate / 60;
    const sim::JobNode reader{
        .zone = 1, .rate = link_rate, .ranges = {{0, plan.blob_bytes}}, .is_keyless = true};
    plan.nodes.insert(plan.nodes.end(), 24, reader);
    CHECK(check_ends(plan).crossing_bytes <= 2 * plan.blob_bytes);
  }

  TEST_CASE("takers of files of one chunk pass them on") {
    auto plan = offers_job({{.rate = link_rate, .is_holder = true}});
    plan.nodes.insert(plan.nodes.end(), 8, whole_reader());
    plan.cut_into(40, 16);
    CHECK(check_ends(plan).nodes.front().sent_bytes <= 3 * job_bytes);
  }

  TEST_CASE(
      "an origin that is far slower than the links sends one copy, to clients and prefetches") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      auto plan = offers_job({});
      plan.seed = seed;
      plan.blob_bytes = 48 * MiB;  // so that the download outlasts a claim
      plan.origin_rate = link_rate / (seed % 2 == 0 ? 160 : 67);
      for (std::uint64_t i = 0; i < 2 + seed; ++i) {
        plan.nodes.push_back({.rate = link_rate,
                              .start = i * (seed - 1) * 300ms,
                              .ranges = {{0, plan.blob_bytes}},
                              .is_prefetch = seed < 4});
      }
      INFO("seed " << seed);
      CHECK(check_ends(plan).origin_bytes <= plan.blob_bytes + plan.blob_bytes / 20);
    }
  }

  TEST_CASE("late prefetches complete the chunks that fill their memory") {
    auto plan = large_job();
    plan.nodes.front() = {.rate = plan.healthy_rate, .is_holder = true};
    for (int i = 1; i < 5; ++i) {
      plan.nodes.at(i).start = (i - 1) * 250ms;
      plan.nodes.at(i).is_prefetch = plan.nodes.at(i).is_keyless = true;
    }
    check_job(plan, 1.5);
  }

  TEST_CASE("a node that has every chunk does not wait for a frozen node's proof") {
    auto plan = sim::JobPlan::draw(20219, {.nodes = 4,
                                           .mib = 1024,
                                           .mbit = 10000,
                                           .holders = 0,
                                           .slow = 0,
                                           .pattern = sim::ReadPattern::whole,
                                           .is_wide = true});
    plan.draw_faults();
    check_job(plan, 6);
  }

  TEST_CASE("a node that overstates its rate does not send each cell to every taker") {
    auto plan = drawn_job(161);  // its first node fetches, and sends a 33rd of its stated rate
    plan.draw_hardships();
    REQUIRE(plan.nodes.front().stated_rate);
    CHECK(check_ends(plan).nodes.front().sent_bytes <= 3 * plan.blob_bytes);
  }

  TEST_CASE("a taker that understates its rate gets all of its files") {
    const sim::JobNode holder{.rate = link_rate, .is_holder = true};
    sim::JobNode taker = whole_reader(0, 0ms, 1e6);
    taker.stated_rate = 10'000;
    taker.is_keyless = true;
    auto plan = offers_job({holder, taker});
    plan.cut_at({12 * MiB, job_bytes}, 2);
    CHECK(to_seconds(check_ends(plan).nodes.back().worst_gap) < 8);
  }

  TEST_CASE("a reader of a slice does not wait for a long request to get there") {
    sim::JobNode first{.rate = link_rate, .pattern = sim::ReadPattern::whole_ranges};
    first.ranges = {{0, 16 * MiB}, {16 * MiB, job_bytes}};
    sim::JobNode slice{.rate = link_rate, .start = 50ms, .pattern = sim::ReadPattern::slice};
    slice.ranges = {{12 * MiB, 16 * MiB}};
    check_job(offers_job({first, slice}), 1.5);
  }

  TEST_CASE("windows outgrow a link test that a long path has cut short") {
    constexpr std::uint64_t bytes = 256 * MiB;
    const sim::JobNode reader{.rate = link_rate, .ranges = {{0, bytes}}};
    sim::JobPlan plan =
        offers_job({{.rate = link_rate, .is_holder = true}, reader, reader, reader});
    plan.blob_bytes = bytes;
    plan.link_delay = 40ms;
    check_job(plan, 2);
  }

  TEST_CASE("a complete segment is committed although the node stops following a slow peer") {
    sim::JobPlan plan = drawn_job(3143);
    plan.draw_hardships();
    check_ends(plan);
  }
}
