// Local buckets in a simulated cluster: what is acknowledged survives, and all nodes come to agree.
// All times are virtual.
#include "object_world.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

namespace waggle::objects::test {
namespace {

using namespace std::chrono_literals;
using FailureKind = content::ObjectWriteFailure::Kind;

constexpr std::uint64_t seed_count = 2;

bool mentions(const World::Operation& operation, std::string_view text) {
  return operation.failure && operation.failure->message.find(text) != std::string::npos;
}

void start_all(World& world) {
  for (SimulatedNode& node : world.nodes()) {
    if (!node.is_up()) node.start();
  }
}

TEST_SUITE("table/cluster") {
  TEST_CASE("50 random kills under load, with lost messages, lose no acknowledged write") {
    for (std::uint64_t seed = 1; seed <= seed_count; ++seed) {
      CAPTURE(seed);
      World::Options options{.nodes = 4, .seed = seed, .loss = 0.03};
      options.table.repair_after = 1s;
      options.table.limits.journal_slack_bytes = 0;
      World world(options);
      for (int kills = 0; kills < 50;) {
        world.run_load(300ms);
        SimulatedNode& node = world.node(world.prng().below(4));
        if (node.is_up()) {
          node.crash();
          ++kills;
        }
        for (SimulatedNode& other : world.nodes()) {
          if (!other.is_up() && world.prng().chance(0.4)) other.start();
        }
      }
      start_all(world);
      CHECK(world.settle() == "");
      CHECK(world.acknowledged_count() > 40);
    }
  }

  TEST_CASE("a write survives if all nodes crash as it is acknowledged, and one never returns") {
    for (std::uint64_t seed = 1; seed <= 4 * seed_count; ++seed) {
      CAPTURE(seed);
      World world({.nodes = 3, .seed = seed});
      REQUIRE(world.wait(world.put(world.node(0), "deleted")).is_acknowledged());
      world.put(world.node(0), "inline", 0);
      world.remove(world.node(1), "deleted");
      REQUIRE(world.wait(world.put(world.node(0), "key", 2)).is_acknowledged());
      for (SimulatedNode& node : world.nodes()) node.crash();
      world.node(seed % 3).start();
      world.node((seed + 1) % 3).start();
      CHECK(world.settle() == "");
    }
  }

  TEST_CASE("replication is restored after each of two nodes is lost, but not for a restart") {
    World world({.nodes = 4});
    world.run_load(4s);
    REQUIRE(world.settle() == "");
    const std::uint64_t root = world.node(0).core().table().root_hash();
    world.node(3).crash();
    world.run_for(8s);
    CHECK(world.node(0).core().status().under_replicated > 0);
    world.node(3).start();
    world.run_for(20s);
    CHECK(world.node(0).core().table().root_hash() == root);
    for (const std::size_t lost : {3U, 2U}) {
      world.node(lost).crash();
      CHECK(world.settle(20s) == "");
      CHECK(world.node(0).core().status().under_replicated == 0);
    }
    world.node(1).crash();
    world.run_for(20s);
    CHECK(world.node(0).core().status().without_live_holder == 0);
    start_all(world);
    CHECK(world.settle() == "");
  }

  TEST_CASE("a holder that loses its blobs or its journal gets them back") {
    World world({});
    world.run_load(2s);
    REQUIRE(world.settle() == "");
    world.node(0).blobs.clear();
    CHECK(world.settle() == "");
    world.node(1).crash();
    world.node(1).journal.clear();
    world.node(1).start();
    CHECK(world.settle() == "");
  }

  TEST_CASE("after a partition with conflicting writes all agree, and deleted keys stay deleted") {
    for (std::uint64_t seed = 1; seed <= seed_count; ++seed) {
      CAPTURE(seed);
      World world({.nodes = 5, .seed = seed, .loss = 0.02});
      world.run_load(2s);
      REQUIRE(world.wait(world.put(world.node(0), "deleted")).is_acknowledged());
      world.node(0).side = world.node(1).side = 1;
      world.run_load(6s);
      REQUIRE(world.wait(world.remove(world.node(4), "deleted")).is_acknowledged());
      REQUIRE(world.wait(world.put(world.node(4), "both")).is_acknowledged());
      const auto& later = world.wait(world.put(world.node(0), "both"));
      world.run_for(15s);  // both sides repair
      world.node(0).side = world.node(1).side = 0;
      CHECK(world.settle() == "");
      CHECK(World::value_at(world.node(0), "deleted") == "");
      CHECK(World::value_at(world.node(4), "both") == later.value);
    }
  }

  TEST_CASE("repairs on both sides of a partition never release the last copy") {
    for (const int dying_side : {0, 1}) {
      CAPTURE(dying_side);
      World world({.nodes = 5});
      world.wait(world.put(world.node(0), "key"));
      // Each side gets one holder, and repairs.
      for (SimulatedNode& node : world.nodes()) node.side = node.holds.empty() ? 0 : 1;
      world.node(0).side = 0;
      std::ranges::find_if(world.nodes(), [](auto& node) { return node.holds.empty(); })->side = 1;
      world.run_for(20s);
      REQUIRE(world.keepers("key").size() == 4);
      // One side's holders die for good, and a witness carries their record to the other side.
      SimulatedNode& witness = world.add_node();
      witness.side = dying_side;
      world.run_for(2s);
      for (SimulatedNode* node : world.keepers("key")) {
        if (node->side == dying_side) node->crash();
      }
      for (SimulatedNode& node : world.nodes()) node.side = 0;
      CHECK(world.settle() == "");
    }
  }

  TEST_CASE("a copy that no record names is kept across a restart, and repaired from") {
    World world({.nodes = 2});
    SimulatedNode& node = world.node(0);
    world.wait(world.put(node, "key"));
    Record record = node.core().table().entries().begin()->second->record;
    record.holders = {NodeId()};  // a node that is gone
    ++record.revision;
    for (SimulatedNode& each : world.nodes()) each.crash();
    node.journal = journal_header(1);
    append_journal_entry(node.journal, 1, record, true);
    world.node(1).journal.clear();
    world.node(1).blobs.clear();
    start_all(world);
    world.run_for(12s);
    CHECK(world.keepers("key").size() == 2);
  }

  TEST_CASE("a write replaces the one before it, whatever the clocks say") {
    World world({.nodes = 4});
    world.node(0).clock_offset = 24h;
    world.node(1).clock_offset = -24h * 400;
    for (std::size_t i = 0; i < 12; ++i) {
      SimulatedNode& client = world.node(i % 4);
      const auto& write =
          world.wait(i % 3 == 2 ? world.remove(client, "key") : world.put(client, "key"));
      REQUIRE(write.is_acknowledged());
      for (const SimulatedNode& node : world.nodes())
        CHECK(World::value_at(node, "key") == write.value);
    }
    CHECK(world.settle() == "");
  }

  TEST_CASE("without enough nodes a write fails with the figures, and is never visible") {
    World world({.nodes = 2});
    world.node(1).crash();
    const auto& unanswered = world.wait(world.put(world.node(0), "a", 0));
    CHECK(mentions(unanswered, "1 did not answer"));
    CHECK(world.now() - unanswered.began < 6s);
    const auto& refused = world.wait(world.put(world.node(0), "b"));
    CHECK(mentions(refused, "objects.replicas is 2, but only 1 of 1 live nodes"));
    CHECK(refused.failure->kind == FailureKind::too_few_replicas);
    CHECK(world.now() == refused.began);
    world.node(1).start();
    CHECK(world.settle() == "");
    CHECK(world.node(0).core().table().entries().empty());
  }

  TEST_CASE("a holder that is full or silent is replaced") {
    World world({.nodes = 5});
    world.node(1).is_cache_full = true;
    world.node(2).is_journal_full = true;
    world.node(3).crash();
    for (int i = 0; i < 12; ++i) {
      const auto& write = world.wait(world.put(world.node(0), std::to_string(i)));
      CHECK(write.acknowledged - write.began < 3s);
    }
    world.node(4).is_cache_full = true;
    world.node(2).is_cache_full = true;
    const auto& refused = world.wait(world.put(world.node(0), "refused"));
    CHECK(mentions(refused, "3 had no room"));
    CHECK(refused.failure->kind == FailureKind::not_stored);
    // A journal that missed records is completed once it can be written.
    world.node(2).is_journal_full = false;
    world.run_for(10s);
    CHECK(world.settle() == "");
    world.node(2).crash();
    world.node(2).start();
    CHECK(world.node(2).core().status().objects == 12);
  }

  TEST_CASE("a slow copy of many pieces is awaited") {
    World world({.nodes = 2});
    world.node(1).copy_time_min = 20s;
    CHECK(world.wait(world.put(world.node(0), "key", 9)).is_acknowledged());
    CHECK(world.settle() == "");
  }

  TEST_CASE("copies go to another zone, and not to a draining node") {
    World world({.nodes = 5});
    world.node(3).zone = world.node(4).zone = "far";
    world.node(4).is_draining = true;
    world.run_for(1s);
    for (int i = 0; i < 8; ++i) {
      world.wait(world.put(world.node(0), std::to_string(i)));
      CHECK(world.keepers(std::to_string(i)) == std::vector{&world.node(0), &world.node(3)});
    }
  }

  TEST_CASE("a full table refuses new objects, but takes overwrites and deletions") {
    World::Options options;
    options.table.limits.objects_max = 2;
    options.table.limits.memory_bytes_max = 4096;
    World world(options);
    SimulatedNode& node = world.node(0);
    world.put(node, "a");
    const auto& second = world.put(node, "b");
    CHECK(mentions(world.put(node, "c"), "limit of 2 objects"));
    world.wait(second);
    world.run_for(1s);
    CHECK(world.wait(world.put(node, "a")).is_acknowledged());
    CHECK(mentions(world.wait(world.put(node, "a", 50)), "MiB of memory"));
    CHECK(world.wait(world.remove(node, "b")).is_acknowledged());
    CHECK(world.wait(world.put(node, "c")).is_acknowledged());
  }

  TEST_CASE("tombstones are bounded in number and age, and the journal shrinks with the table") {
    World::Options options;
    options.table.limits.tombstones_max = 5;
    options.table.limits.journal_slack_bytes = 100;
    World world(options);
    for (int i = 0; i < 40; ++i) world.wait(world.remove(world.node(0), std::to_string(i)));
    CHECK(world.settle() == "");
    CHECK(world.node(1).core().status().tombstones == 5);
    CHECK(world.node(0).journal.size() < 1000);
    for (const auto& [days, left] : {std::pair(29, 5U), std::pair(31, 0U)}) {
      for (SimulatedNode& node : world.nodes()) node.clock_offset = 24h * days;
      world.run_for(5s);
      CHECK(world.node(1).core().status().tombstones == left);
    }
  }

  TEST_CASE("writes during a compaction are in the compacted journal") {
    World::Options options{.nodes = 1};
    options.table.replicas = 1;
    options.table.limits.journal_slack_bytes = 0;
    World world(options);
    SimulatedNode& node = world.node(0);
    for (int round = 0; round < 8; ++round) {
      world.run_for(4s);
      for (int i = 0; i < 4 * round; ++i) {
        world.put(node, "overwritten", 0);
        world.run_for(5ms);
      }
      world.wait(world.put(node, std::to_string(round), 0));
      world.run_for(1s);
      node.crash();
      node.start();
    }
    CHECK(world.settle() == "");
  }

  TEST_CASE("a new node is synced only when it has the table, which it lists in byte order") {
    World world({.nodes = 2});
    // More than fits into one message.
    std::vector<std::string> keys;
    for (int i = 0; i < 900; ++i) keys.push_back(std::to_string(i) + std::string(1200, 'k'));
    world.node(0).input([&](TableCore& core, TimePoint now) {
      core.remove(now, World::space, keys, [](auto failure) { CHECK(!failure); });
      core.put(now, "bucket2", "a", {}, "", [](auto failure) { CHECK(!failure); });
    });
    for (const char* key : {"b", "\xc3\xa4", "a/b", "a"}) world.wait(world.put(world.node(0), key));
    const SimulatedNode& added = world.add_node();
    REQUIRE(world.run_until([&] { return added.core().is_synced(); }, 3s));
    CHECK(added.core().status().tombstones == keys.size());
    std::vector<std::string> listed;
    added.core().scan(World::space, "a/", [&](std::string_view key, const auto&) {
      listed.emplace_back(key);
      return true;
    });
    CHECK(listed == std::vector<std::string>{"a/b", "b", "\xc3\xa4"});
  }

  TEST_CASE("an unused table costs no file, no session, and no message after the start") {
    World world({.nodes = 4});
    const std::size_t datagrams = world.message_count(Host::Route::datagram);
    world.run_for(60s);
    CHECK(world.node(0).core().is_synced());
    CHECK(world.node(0).journal.empty());
    CHECK(world.message_count(Host::Route::session) == 0);
    CHECK(world.message_count(Host::Route::datagram) == datagrams);
  }

  TEST_CASE("in a large cluster a record spreads epidemically") {
    World::Options options{.nodes = 20};
    options.table.limits.direct_members_max = 8;
    World world(options);
    const auto& write = world.wait(world.put(world.node(0), "key"));
    world.run_for(100ms);
    for (const SimulatedNode& node : world.nodes())
      CHECK(World::value_at(node, "key") == write.value);
    // Three pushes from each node, the write itself, and at most one comparison each.
    CHECK(world.message_count(Host::Route::session) <= 20 * 3 + 4 + 20);
  }
}

}  // namespace
}  // namespace waggle::objects::test
