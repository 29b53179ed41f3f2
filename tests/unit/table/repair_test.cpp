// Where replicas are, what the status says of them, and how they move. All times are virtual.
#include "object_world.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

namespace waggle::objects::test {
namespace {

using namespace std::chrono_literals;
using DrainState = HandoverStatus::State;

/// Writes the keys 0, 1, ... through the nodes in turn.
void put_numbered(World& world, std::size_t count, std::size_t piece_count = 1) {
  for (std::size_t i = 0; i < count; ++i) {
    SimulatedNode& node = world.node(i % world.nodes().size());
    REQUIRE(world.wait(world.put(node, std::to_string(i), piece_count)).is_acknowledged());
  }
}

HandoverStatus drain(World& world, SimulatedNode& node) {
  World::begin_drain(node);
  return world.finish_drain(node);
}

TEST_SUITE("table/repair") {
  TEST_CASE("five nodes shrink to two without waiting between the drains") {
    World world({.nodes = 5});
    put_numbered(world, 60);
    for (const std::size_t leaving : {4U, 3U, 2U}) {
      CHECK(drain(world, world.node(leaving)).state == DrainState::done);
      CHECK(world.status_at(world.node(0)).under_replicated == 0);
    }
    for (int i = 0; i < 60; ++i) CHECK(world.keepers(std::to_string(i)).size() == 2);
  }

  TEST_CASE("a drain ends only when another node has synced the objects without pieces") {
    World::Options options{.nodes = 2};
    options.table.replicas = 1;
    World world(options);
    put_numbered(world, 1, 0);
    CHECK(drain(world, world.node(0)).state == DrainState::done);
    world.node(1).crash();
    world.node(1).start();
    CHECK(World::value_at(world.node(1), "0") == "v1");
  }

  TEST_CASE("a drain that cannot end says why, and the node stores replicas again") {
    World world({});
    put_numbered(world, 6);
    world.node(2).is_cache_full = true;
    CHECK(drain(world, world.node(0)).problem.find("1 had no room") != std::string::npos);
    world.node(2).crash();
    world.run_for(5s);
    CHECK(drain(world, world.node(0)).problem.find("only 1 other") != std::string::npos);
    world.run_for(1s);
    CHECK(world.wait(world.put(world.node(1), "later")).is_acknowledged());
  }

  TEST_CASE("copies on a draining or silent node do not count, and a restart moves none") {
    World world({});
    put_numbered(world, 9);
    const std::uint64_t root = world.node(0).core().table().root_hash();
    const std::uint64_t held = world.node(2).core().status().replicas_here;
    world.node(2).is_draining = true;
    world.run_for(5s);
    CHECK(world.status_at(world.node(0)).under_replicated == held);
    world.node(2).is_draining = false;
    world.run_for(1s);
    world.node(2).crash();  // the failure detector takes longer than the census
    const TableStatus silent = world.status_at(world.node(0));
    CHECK(silent.under_replicated == held);
    CHECK(silent.lost == 0);
    world.node(2).start();
    world.run_for(30s);
    CHECK(world.node(0).core().table().root_hash() == root);
  }

  TEST_CASE("copies that a returning node lacks do not count, and lost objects are named") {
    World world({.nodes = 2});
    put_numbered(world, 13);
    world.add_node().is_cache_full = true;
    world.node(1).crash();
    world.node(1).blobs.clear();
    world.node(1).copy_time_min = 1h;
    world.node(1).start();
    world.run_for(1s);
    CHECK(world.status_at(world.node(2)).under_replicated == 13);
    world.node(0).blobs.erase(world.node(0).blobs.begin());
    CHECK(world.status_at(world.node(2)).lost == 1);
    const auto names = world.node(2).core().lost_names(100);
    REQUIRE(names.size() == 1);
    CHECK(world.keepers(std::string(key_of(names.front()))).empty());
  }

  TEST_CASE("among many holders, all soon know of a lost copy, although each asks only a few") {
    World world({.nodes = 40});
    put_numbered(world, 40);
    world.run_for(30s);
    const std::size_t before = world.message_count(Host::Route::datagram);
    world.run_for(20s);
    CHECK(world.message_count(Host::Route::datagram) - before <= 40 * 20 * 6);
    SimulatedNode& holder = *world.keepers("7").front();
    holder.copy_time_min = 1h;
    const Digest lost = *holder.blobs.begin();
    holder.fail_read(lost);
    world.run_for(5s);
    for (const SimulatedNode& node : world.nodes())
      CHECK(node.core().status().under_replicated == 1);
  }

  TEST_CASE("copies spread again when their zone returns") {
    World world({.nodes = 4});
    world.node(2).zone = world.node(3).zone = "far";
    world.run_for(1s);
    put_numbered(world, 12);
    world.node(2).crash();
    world.node(3).crash();
    REQUIRE(world.settle() == "");
    world.node(2).copy_time_min = 5s;
    world.node(2).start();
    world.run_for(1s);
    CHECK(world.status_at(world.node(0)).misplaced == 12);
    world.run_for(10s);
    CHECK(world.settle() == "");
    CHECK(world.status_at(world.node(0)).misplaced == 0);
    CHECK(world.node(2).core().status().replicas_here == 12);
  }

  TEST_CASE("copies are dropped only when all their holders want fewer") {
    World::Options options;
    options.table.replicas = 3;
    World world(options);
    put_numbered(world, 6);
    for (SimulatedNode& node : world.nodes()) {
      CHECK(world.keepers("0").size() == 3);
      node.crash();
      node.config().replicas = 2;
      node.start();
      world.run_for(20s);
    }
    for (int i = 0; i < 6; ++i) CHECK(world.keepers(std::to_string(i)).size() == 2);
  }

  TEST_CASE("two copies with different bad chunks repair each other") {
    World world({.nodes = 2});
    put_numbered(world, 1);
    const Digest digest = *world.node(0).blobs.begin();
    world.node(0).bad_chunks[digest] = 1;
    world.node(1).bad_chunks[digest] = 2;
    for (SimulatedNode& node : world.nodes()) node.verify();
    CHECK(world.settle() == "");
  }

  TEST_CASE("many objects that cannot be repaired do not keep the others waiting") {
    World::Options options{.nodes = 2};
    options.table.replicas = 1;
    World world(options);
    for (int i = 0; i < 400; ++i) world.wait(world.put(world.node(0), "a" + std::to_string(i)));
    const std::set<Digest> lost = world.node(0).blobs;
    world.wait(world.put(world.node(0), "z"));
    for (const Digest& digest : lost) world.node(0).blobs.erase(digest);
    world.node(0).copy_time_min = 2s;
    World::begin_drain(world.node(0));
    CHECK(world.run_until([&] { return !world.node(1).blobs.empty(); }, 5min));
  }

  TEST_CASE("a cached copy rescues an object whose holders are gone") {
    World::Options options{.nodes = 4};
    options.table.repair_after = 1s;
    World world(options);
    put_numbered(world, 1);
    const Digest digest = *world.node(0).blobs.begin();
    const auto holders = world.keepers("0");
    SimulatedNode& reader =
        *std::ranges::find_if(world.nodes(), [](const auto& node) { return node.holds.empty(); });
    reader.blobs.insert(digest);
    reader.hold(digest);  // no cache pressure
    for (SimulatedNode* holder : holders) holder->crash();
    world.run_for(10s);
    reader.release(digest, 0);
    CHECK(world.settle() == "");
  }

  TEST_CASE("a repeated drain does not repeat an outdated success") {
    World world({});
    put_numbered(world, 3);
    World::begin_drain(world.node(0));
    world.run_for(5s);
    REQUIRE(world.node(0).core().handover().state == DrainState::done);
    world.node(1).crash();
    world.run_for(5s);
    CHECK(drain(world, world.node(0)).state == DrainState::failed);
  }

  TEST_CASE(
      "after a drain is cancelled at any moment, the node stores replicas and can drain again") {
    for (const Duration delay : {0ms, 1ms, 5ms, 60ms, 200ms, 5000ms}) {
      CAPTURE(delay.count());
      World world({});
      put_numbered(world, 6);
      SimulatedNode& node = world.node(0);
      World::begin_drain(node);
      world.run_for(delay);
      node.is_draining = false;
      node.input([](TableCore& core, TimePoint at) { core.cancel_handover(at); });
      world.run_for(30s);
      CHECK(node.core().handover().state == DrainState::none);
      CHECK(world.status_at(node).under_replicated == 0);
      const std::uint64_t held = node.core().status().replicas_here;
      CHECK(world.wait(world.put(node, "later")).is_acknowledged());
      CHECK(node.core().status().replicas_here > held);
      CHECK(drain(world, node).state == DrainState::done);
    }
  }

  TEST_CASE("a deletion succeeds when all disks are full") {
    World world({.nodes = 2});
    put_numbered(world, 2, 0);
    for (SimulatedNode& node : world.nodes()) node.is_journal_full = true;
    const auto& refused = world.put(world.node(0), "new", 0);
    CHECK(world.wait(world.remove(world.node(0), "0")).is_acknowledged());
    CHECK(world.wait(refused).failure.has_value());
  }
}

}  // namespace
}  // namespace waggle::objects::test
