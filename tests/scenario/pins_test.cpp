// Pins on simulated nodes: what they cost the API, and where any series of faults leads.
#include "sim/pins/pin_world.hpp"
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using nlohmann::json;
using sim::PinWorld;

json in_pool(std::uint64_t pool) { return {{"matchLabels", {{"pool", std::to_string(pool)}}}}; }

void put_in_pool(PinWorld& world, std::size_t node, std::uint64_t pool) {
  world.api().label(PinWorld::name_of(node), {{"pool", std::to_string(pool)}});
}

/// The versions that a node holds for the Pin.
std::vector<std::string> versions_held(const PinWorld& world, std::size_t node,
                                       const node::PinKey& key) {
  std::vector<std::string> versions;
  for (const auto& [owner, held] : world.held(node)) {
    if (owner.starts_with(key.text + "/")) versions.push_back(held.version);
  }
  return versions;
}

/// Compares a Pin's status with the nodes' disks and labels. @return the number of its holders
std::size_t check_pin(PinWorld& world, std::size_t node_count, const node::DeclaredPin& pin) {
  CAPTURE(pin.key.text);
  std::size_t selected_count = 0;
  std::size_t holder_count = 0;
  std::size_t wrong_count = 0;
  for (std::size_t node = 0; node < node_count; ++node) {
    const k8s::Labels labels = world.api().labels_of(PinWorld::name_of(node));
    const bool is_selected = pin.spec.placement.selector.matches(labels);
    const std::vector<std::string> versions = versions_held(world, node, pin.key);
    const bool holds = !versions.empty();
    selected_count += is_selected ? 1U : 0U;
    holder_count += holds ? 1U : 0U;
    if ((holds && (!is_selected || versions != std::vector{pin.status.version})) ||
        labels.contains(pin.key.label()) != (holds && pin.spec.placement.labels_nodes))
      ++wrong_count;
  }
  CHECK(wrong_count == 0);
  CHECK(holder_count ==
        (pin.spec.copies == 0 ? selected_count : std::min(selected_count, pin.spec.copies)));
  CHECK(pin.status.ready_count == holder_count);
  CHECK(pin.status.desired_count == holder_count);
  CHECK(pin.status.ready.is_true);
  CHECK(pin.status.observed_generation == pin.generation);
  if (pin.spec.refresh > 0s) CHECK(pin.status.version == world.version_of(pin.spec.content.source));
  return holder_count;
}

void check_all_pins(PinWorld& world, std::size_t node_count) {
  std::size_t wanted_count = 0;
  for (const auto& [key, pin] : world.api().pins())
    wanted_count += check_pin(world, node_count, pin);
  std::size_t held_count = 0;
  for (std::size_t node = 0; node < node_count; ++node) held_count += world.held(node).size();
  CHECK(held_count == wanted_count);
  CHECK(world.reporters().size() == 1);
}

void check_quiet(PinWorld& world, Duration time) {
  const std::size_t writes = world.api().write_count();
  const std::size_t records = world.record_write_count();
  world.run_for(time);
  CHECK(world.api().write_count() == writes);
  CHECK(world.record_write_count() == records);
}

void change_pin_at_random(PinWorld& world, Prng& random) {
  const std::string space = random.chance(0.5) ? "waggle" : "ml";
  const std::string name = "p" + std::to_string(random.below(4));
  if (random.chance(0.25)) return world.api().remove(space, name);
  world.api().apply(space, name,
                    {{"source", "hf:org/m" + std::to_string(random.below(3))},
                     {"nodeSelector", random.chance(0.3) ? json() : in_pool(random.below(4))},
                     {"copies", random.chance(0.7) ? json() : json(1 + random.below(3))},
                     {"refresh", random.chance(0.5) ? json() : json("30s")},
                     {"labelNodes", random.chance(0.5)}});
}

void disturb_pins(PinWorld& world, Prng& random, std::size_t node_count) {
  const std::vector<std::size_t> reporters = world.reporters();
  const std::size_t node =
      !reporters.empty() && random.chance(0.3) ? reporters.front() : random.below(node_count);
  switch (random.below(10)) {
    case 0:
      return world.kill(node);
    case 1:
      return world.start(random.below(node_count));
    case 2:
      return put_in_pool(world, node, random.below(3));
    case 3:
      world.publish("hf:org/m" + std::to_string(random.below(3)));
      return;
    case 4:
      return world.partition(random.chance(0.5) ? 0 : random.below(node_count));
    case 5:
      return world.set_reaches_api(node, random.chance(0.5));
    case 6:
      return world.set_full(node, random.chance(0.5));
    default:
      return change_pin_at_random(world, random);
  }
}

}  // namespace

TEST_SUITE("scenario/pins") {
  TEST_CASE(
      "1,000 nodes and 100 Pins write nothing while nothing changes, and a status at most six "
      "times a minute") {
    constexpr std::size_t node_count = 1000;
    PinWorld world({.node_count = node_count, .lost_report_share = 0.01});
    for (std::size_t node = 0; node < node_count; ++node) put_in_pool(world, node, node % 4);
    for (std::uint64_t pin = 0; pin < 100; ++pin) {
      const std::string source = "hf:org/m" + std::to_string(pin);
      world.publish(source);
      world.api().apply("team" + std::to_string(pin % 10), "p" + std::to_string(pin),
                        {{"source", source},
                         {"nodeSelector", pin < 10 ? json() : in_pool(pin % 4)},
                         {"refresh", "1m"},
                         {"labelNodes", pin % 50 == 0}});
    }
    world.run_for(4min);
    check_all_pins(world, node_count);
    const std::size_t rounds = world.round_count();
    const std::size_t jobs = world.job_count();
    check_quiet(world, 10min);
    CHECK(world.round_count() - rounds <= 10);
    CHECK(world.job_count() == jobs);

    INFO("a branch that moves all the time, and a new reporter");
    world.api().apply("team1", "p1", {{"refresh", "10s"}});
    const std::size_t writes = world.api().write_count();
    for (int step = 0; step < 18; ++step) {
      world.publish("hf:org/m1");
      world.run_for(7s);
      if (step != 9) continue;
      const std::size_t reporter = world.reporters().at(0);
      world.kill(reporter);
      world.start(reporter);
    }
    world.run_for(2min);
    check_all_pins(world, node_count);
    CHECK(world.api().write_count() - writes >= 6);
    CHECK(world.api().writes_a_minute_max() <= 6);
  }

  TEST_CASE("lasting problems cause no writes, and neither does a new reporter") {
    PinWorld world({.node_count = 30});
    world.publish("hf:org/model");
    world.api().apply("ml", "model", {{"source", "hf:org/model"}, {"minReady", "50%"}});
    world.api().apply("ml", "all", {{"source", "hf:org/model"}});
    world.api().apply("ml", "misspelt", {{"source", "hf:org/modle"}});
    for (std::size_t node = 0; node < 12; ++node) world.set_full(node, true);
    world.api().label("without-waggled", json::object());
    world.run_for(2min);
    const node::PinStatus& status = world.api().pin("ml", "all").status;
    CHECK(status.desired_count == 31);
    CHECK(status.ready_count == 18);
    CHECK(status.problems.size() == 10);
    CHECK(status.ready.reason == "NoRoom");
    CHECK(status.stalled.is_true);
    CHECK(world.api().pin("ml", "model").status.ready.is_true);
    CHECK_FALSE(world.api().pin("ml", "model").status.stalled.is_true);
    CHECK(world.api().pin("ml", "misspelt").status.stalled.reason == "NotFound");
    check_quiet(world, 30min);
    const std::size_t reporter = world.reporters().at(0);
    world.set_reaches_api(reporter, false);
    check_quiet(world, 5min);
    CHECK(world.reporters().at(0) != reporter);
  }

  TEST_CASE("a rollout writes no status and moves no copy, and neither does a new Node") {
    for (const std::uint64_t seed : sim::seeds(8)) {
      CAPTURE(seed);
      PinWorld world({.node_count = 6, .seed = seed});
      world.publish("hf:org/model");
      world.api().apply("ml", "all", {{"source", "hf:org/model"}, {"nodeSelector", in_pool(0)}});
      for (std::size_t node = 0; node < 5; ++node) put_in_pool(world, node, 0);
      for (const char* name : {"a", "b", "c", "d"})
        world.api().apply("ml", name, {{"source", "hf:org/model"}, {"copies", 1}});
      world.kill(5);
      world.run_for(10min);
      const std::size_t jobs = world.job_count();
      world.start(5);
      for (std::size_t node = 0; node < 6; ++node) {
        world.kill(node);
        check_quiet(world, 20s);
        world.start(node);
        check_quiet(world, 5s);
      }
      check_quiet(world, 10min);
      CHECK(world.job_count() == jobs);
      check_all_pins(world, 6);
    }
  }

  TEST_CASE("copies go to nodes that can hold them, and come to rest if none can") {
    for (const std::uint64_t seed : sim::seeds(8)) {
      CAPTURE(seed);
      PinWorld world({.node_count = 20, .seed = seed});
      world.publish("hf:org/model");
      for (std::size_t node = 0; node < 20; ++node) world.set_full(node, node % 3 == 0);
      world.api().apply("ml", "a", {{"source", "hf:org/model"}, {"copies", 3}});
      world.run_for(5min);
      check_all_pins(world, 20);
      std::size_t drained = 0;
      while (world.held(drained).empty()) ++drained;
      world.drain(drained);
      check_quiet(world, 4min);
      world.run_for(6min);
      CHECK(world.held(drained).empty());
      check_all_pins(world, 20);
      for (std::size_t node = 0; node < 20; ++node) {
        if (!world.held(node).empty()) world.kill(node);
        world.set_full(node, true);
      }
      world.run_for(15min);
      CHECK(world.api().pin("ml", "a").status.stalled.reason == "NoRoom");
      check_quiet(world, 30min);
    }
  }

  TEST_CASE("the smaller part of a partition leaves the status to the larger one") {
    for (const std::uint64_t seed : sim::seeds(8)) {
      CAPTURE(seed);
      PinWorld world({.node_count = 7, .seed = seed});
      world.publish("hf:org/model");
      world.api().apply("ml", "model", {{"source", "hf:org/model"}});
      world.run_for(3min);
      world.partition(3);
      world.run_for(4min);
      CHECK(world.reporters().size() == 2);
      check_quiet(world, 20min);
      CHECK(world.api().pin("ml", "model").status.ready_count == 4);
    }
  }

  TEST_CASE("after any faults the selected nodes hold one version, and the status says so") {
    constexpr std::size_t node_count = 9;
    for (const std::uint64_t seed : sim::seeds(48)) {
      CAPTURE(seed);
      Prng random(mix_seed(seed));
      PinWorld world({.node_count = node_count, .seed = seed, .lost_report_share = 0.02});
      for (const char* model : {"hf:org/m0", "hf:org/m1", "hf:org/m2"}) world.publish(model);
      for (std::size_t node = 0; node < node_count; ++node) put_in_pool(world, node, node % 3);
      for (int step = 0; step < 80; ++step) {
        disturb_pins(world, random, node_count);
        world.run_for(std::chrono::seconds(random.below(random.chance(0.1) ? 400 : 15)));
      }
      world.partition(0);
      for (std::size_t node = 0; node < node_count; ++node) {
        world.start(node);
        world.set_reaches_api(node, true);
        world.set_full(node, false);
      }
      world.run_for(8min);
      check_all_pins(world, node_count);
      check_quiet(world, 10min);
      CHECK(world.api().writes_a_minute_max() <= 6);
    }
  }
}
