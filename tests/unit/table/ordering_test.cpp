// Which write wins when clocks are wrong, nodes are new or long gone, or operations overlap. All
// times are virtual.
#include "object_world.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

namespace waggle::objects::test {
namespace {

using namespace std::chrono_literals;

void let_days_pass(World& world, int days) {
  for (SimulatedNode& node : world.nodes()) node.clock_offset += 24h * days;
  world.run_for(15s);
}

/// Stops the nodes from `first` on, and starts the two others.
void switch_halves(World& world, std::size_t first) {
  for (std::size_t i = 0; i < 4; ++i) {
    if (i / 2 == first / 2) world.node(i).crash();
  }
  for (std::size_t i = 0; i < 4; ++i) {
    if (i / 2 != first / 2 && !world.node(i).is_up()) world.node(i).start();
  }
  world.run_for(6s);
}

TEST_SUITE("table/ordering") {
  TEST_CASE("a clock that was ahead for a moment does not decide between later writes") {
    World world({.nodes = 4});
    world.wait(world.put(world.node(1), "deleted"));
    world.node(0).clock_offset = 24h;
    for (const char* key : {"key", "deleted", "other"}) world.wait(world.put(world.node(0), key));
    world.node(0).clock_offset = {};
    switch_halves(world, 2);
    for (const char* key : {"key", "key", "key", "deleted", "deleted"})
      REQUIRE(world.wait(world.put(world.node(0), key)).is_acknowledged());
    switch_halves(world, 0);
    const auto& later = world.wait(world.put(world.node(2), "key"));
    REQUIRE(world.wait(world.remove(world.node(2), "deleted")).is_acknowledged());
    world.node(0).start();
    world.node(1).start();
    CHECK(world.settle() == "");
    CHECK(World::value_at(world.node(0), "key") == later.value);
    CHECK(World::value_at(world.node(0), "deleted") == "");
  }

  TEST_CASE("a write replaces a version from the future that only a holder knows") {
    World world({.nodes = 2});
    let_days_pass(world, 1);
    world.wait(world.put(world.node(0), "key"));
    let_days_pass(world, -1);
    const auto& later = world.put(world.node(1), "key");
    const auto& concurrent = world.put(world.node(1), "key");
    CHECK(world.settle() == "");
    const std::string value = World::value_at(world.node(0), "key");
    CHECK((value == later.value || value == concurrent.value));
  }

  TEST_CASE("a new node that reaches nobody is never synced, also after a restart") {
    World world({.nodes = 2});
    world.wait(world.put(world.node(0), "key"));
    SimulatedNode& added = world.add_node();
    added.side = 1;
    world.run_for(60s);
    CHECK(!added.core().is_synced());
    added.side = 0;
    CHECK(world.run_until([&] { return added.core().is_synced(); }, 3s));
    CHECK(World::value_at(added, "key") == "v1");
    world.run_for(1s);
    added.side = 1;
    added.crash();
    added.start();
    CHECK(world.run_until([&] { return added.core().is_synced(); }, 4s));
  }

  TEST_CASE("a key stays deleted when a node returns after its tombstone is gone") {
    for (const bool is_by_count : {false, true}) {
      CAPTURE(is_by_count);
      World::Options options;
      options.table.limits.tombstones_max = 5;
      options.table.limits.journal_slack_bytes = 0;
      World world(options);
      SimulatedNode& absent = world.node(2);
      world.wait(world.put(world.node(0), "theirs"));
      world.wait(world.put(absent, "kept"));
      world.wait(world.put(absent, "own"));
      absent.crash();
      for (const char* key : {"theirs", "own"}) world.wait(world.remove(world.node(0), key));
      for (int i = 0; is_by_count && i < 9; ++i)
        world.wait(world.remove(world.node(0), std::to_string(i)));
      let_days_pass(world, is_by_count ? 0 : 31);
      // Meanwhile every node that knew the key restarts, and is replaced.
      for (const std::size_t old : {0U, 1U}) {
        world.node(old).crash();
        world.node(old).start();
        world.add_node().clock_offset = absent.clock_offset;
        world.run_for(5s);
        World::begin_drain(world.node(old));
        REQUIRE(world.finish_drain(world.node(old)).problem == "");
      }
      absent.start();
      REQUIRE(world.run_until([&] { return absent.core().is_synced(); }, 3s));
      CHECK(World::value_at(absent, "theirs") == "");
      CHECK(World::value_at(absent, "own") == "");
      CHECK(world.settle() == "");
    }
  }

  TEST_CASE("a write that only the absent nodes had survives their long absence") {
    World world({.nodes = 4});
    world.wait(world.put(world.node(0), "deleted"));
    world.run_for(1s);
    switch_halves(world, 2);
    REQUIRE(world.wait(world.put(world.node(0), "only here")).is_acknowledged());
    switch_halves(world, 0);
    world.wait(world.remove(world.node(2), "deleted"));
    let_days_pass(world, 31);
    REQUIRE(world.node(2).core().status().tombstones == 0);
    world.node(0).start();
    world.node(1).start();
    CHECK(world.settle() == "");
    CHECK(World::value_at(world.node(3), "only here") == "v2");
    CHECK(World::value_at(world.node(0), "deleted") == "");
  }

  TEST_CASE("a node with a damaged journal does not take its lost records for deleted") {
    World world({.nodes = 2});
    world.wait(world.put(world.node(0), "damaged"));
    world.wait(world.remove(world.node(0), "other"));
    let_days_pass(world, 31);
    world.node(0).crash();
    Bytes& journal = world.node(0).journal;
    for (std::size_t at = 0; (at = as_text(journal).find("damaged", at)) != std::string::npos;)
      journal[at] ^= std::byte{1};
    world.node(0).side = 1;
    world.node(0).start();
    world.run_for(60s);
    CHECK(!world.node(0).core().is_synced());
    world.node(0).side = 0;
    CHECK(world.settle() == "");
    CHECK(World::value_at(world.node(0), "damaged") == "v1");
  }

  TEST_CASE("a partner that loses its journal during a comparison causes no purge") {
    World world({.nodes = 2});
    for (int i = 0; i < 200; ++i) world.wait(world.put(world.node(0), std::to_string(i), 0));
    world.wait(world.remove(world.node(0), "other"));
    let_days_pass(world, 31);
    world.node(1).side = 1;
    SimulatedNode& added = world.add_node();
    added.clock_offset = world.node(0).clock_offset;
    REQUIRE(world.run_until([&] { return added.core().status().objects >= 10; }, 5s));
    world.node(0).crash();
    world.node(0).wipe();
    world.node(0).start();
    world.run_for(5s);
    world.node(1).side = 0;
    CHECK(world.settle() == "");
    CHECK(added.core().status().objects == 200);
  }

  TEST_CASE("one node at a time has a lock, until it releases it or dies") {
    World world({.nodes = 4});
    std::vector<std::size_t> owners;
    std::map<std::size_t, LockId> locks;
    for (std::size_t i = 0; i < 3; ++i) {
      world.node(i).input([&](TableCore& core, TimePoint now) {
        locks[i] = core.lock(now, "name", [&owners, i] { owners.push_back(i); });
      });
    }
    world.run_for(20s);
    REQUIRE(owners.size() == 1);
    world.node(owners[0]).input(
        [&](TableCore& core, TimePoint now) { core.unlock(now, locks[owners[0]]); });
    world.run_for(100ms);
    REQUIRE(owners.size() == 2);
    world.node(owners[1]).crash();
    world.run_for(6s);
    CHECK(owners.size() == 3);
  }
}

}  // namespace
}  // namespace waggle::objects::test
