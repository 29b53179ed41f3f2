// What the inventory does with replicas: it deletes none, frees former ones, and stays fast and
// useful with very many.
#include "unit/node/lone_node.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

namespace waggle::node {
namespace {

using namespace std::chrono_literals;
using RemovedFiles = std::vector<RemoveBlob::Files>;

struct ReplicaNode : testing::LoneNode {
  Inventory& inventory = distributor.inventory();
  const Digest digest = testing::digest_named("piece");

  ReplicaNode() { inventory.disk_free({}, limits::GiB); }
  void store_replica(const Digest& piece, std::uint64_t size) {
    inventory.hold(piece, cache::Hold::replica);
    inventory.content_found({}, piece, size, {});
  }
  RemovedFiles take_removals() {
    RemovedFiles files;
    while (const auto command = distributor.poll_command()) {
      if (const auto* removal = std::get_if<RemoveBlob>(&*command)) files.push_back(removal->files);
    }
    return files;
  }
};

TEST_SUITE("node/replica_rules") {
  TEST_CASE(
      "a download waits for the blobs that fill the cache until their commit, but not for long") {
    for (const bool commits : {true, false}) {
      ReplicaNode node;
      constexpr std::uint64_t size = 60'000'000;
      const transfer::CreateBlob first{SwarmId{999}, {node.digest, "origin"}, size};
      REQUIRE(node.inventory.begin_download({}, first));
      for (std::uint32_t chunk = 0; chunk < BlobLayout(size).chunk_count(); ++chunk)
        node.inventory.chunk_ready({}, {first.swarm, ChunkIndex{chunk}});
      const auto take_outcome = [&node] {
        std::string outcome = "waits";
        while (const auto command = node.distributor.poll_command()) {
          if (std::holds_alternative<transfer::CreateBlob>(*command)) outcome = "begins";
          if (std::holds_alternative<transfer::SwarmFailed>(*command)) outcome = "fails";
        }
        return outcome;
      };
      REQUIRE(node.distributor.open({}, {testing::digest_named("second"), "origin"}, size));
      node.distributor.handle_timeout(TimePoint{} + 1s);
      CHECK(take_outcome() == "waits");
      if (commits)
        node.inventory.committed({}, {.swarm = first.swarm, .digest = node.digest, .size = size});
      node.distributor.handle_timeout(TimePoint{} + 2s);
      CHECK(take_outcome() == (commits ? "begins" : "fails"));
    }
  }

  TEST_CASE("on a full disk a write evicts its own size once, however often the disk is measured") {
    for (const bool measures : {false, true}) {
      ReplicaNode node;
      Inventory& inventory = node.inventory;
      for (int blob = 0; blob < 10; ++blob)
        inventory.content_found({}, testing::digest_named(std::to_string(blob)), 4 * limits::MiB,
                                {});
      const std::uint64_t disk_bytes = inventory.catalog().disk_bytes();
      inventory.disk_measured(0);
      Tally::Share uncommitted;
      for (std::uint64_t written = limits::MiB; written <= 10 * limits::MiB;
           written += limits::MiB) {
        REQUIRE(inventory.make_room_to_write({}, limits::MiB, cache::CopyKind::ordinary, 0));
        uncommitted.add(inventory.add_uncommitted(limits::MiB));
        if (measures)
          inventory.disk_measured(disk_bytes - inventory.catalog().disk_bytes() - written);
        inventory.upkeep({});
      }
      CHECK(inventory.catalog().blob_count() == 6);  // 10 MiB, and the margin of 4
      CHECK(inventory.make_room({}, 8 * limits::MiB));
      CHECK(inventory.catalog().blob_count() == 5);
      const std::uint64_t room = inventory.disk_room_bytes();
      inventory.disk_measured(0);  // before the deletion has ended
      CHECK(inventory.disk_room_bytes() == room);
      inventory.disk_measured(0);
      CHECK(inventory.disk_room_bytes() < room);
    }
  }

  TEST_CASE("a tree that is being deleted does not count as lost space, but other files do") {
    using limits::MiB;
    ReplicaNode node;
    Inventory& inventory = node.inventory;
    inventory.disk_measured(10 * MiB);
    inventory.disk_returned(16 * MiB);
    for (const std::uint64_t free : {10 * MiB, 10 * MiB, 18 * MiB}) {
      inventory.disk_measured(free);
      CHECK(inventory.disk_room_bytes() == 26 * MiB);
    }
    inventory.disk_deleted(16 * MiB);
    inventory.disk_measured(20 * MiB);  // began before the deletion ended
    CHECK(inventory.disk_room_bytes() == 26 * MiB);
    inventory.disk_measured(20 * MiB);
    CHECK(inventory.disk_room_bytes() == 20 * MiB);
  }

  TEST_CASE("no command and no shortage removes a replica, although containerd has it too") {
    ReplicaNode node;
    node.store_replica(node.digest, 1000);
    node.inventory.other_store_found({}, node.digest, 1000);
    CHECK(!node.inventory.remove({}, node.digest));
    CHECK(node.inventory.collect_garbage({}) == 0);
    CHECK(!node.inventory.make_room({}, 100'000'000));
    node.inventory.disk_free(TimePoint(24h), 0);
    CHECK(node.take_removals().empty());
  }

  TEST_CASE("nothing is removed until the node knows its replicas") {
    ReplicaNode node;
    node.inventory.set_knows_replicas({}, false);
    node.inventory.content_found({}, node.digest, 200'000'000, {});
    node.inventory.content_damaged({}, testing::digest_named("other"));
    node.inventory.disk_free(TimePoint(1h), limits::GiB);
    CHECK(!node.inventory.make_room(TimePoint(1h), 1));
    CHECK(!node.inventory.remove(TimePoint(1h), node.digest));
    CHECK(node.take_removals().empty());
    node.inventory.set_knows_replicas(TimePoint(1h), true);
    CHECK(node.take_removals().size() == 2);
  }

  TEST_CASE("a former replica goes with its sidecar, after the time for reads or at a gc") {
    ReplicaNode node;
    node.store_replica(node.digest, 10 * limits::MiB);
    node.inventory.release_hold({}, node.digest, cache::Hold::replica, 10 * limits::MiB);
    node.inventory.disk_free(TimePoint(39s), limits::GiB);
    CHECK(node.take_removals().empty());
    SUBCASE("later") { node.inventory.disk_free(TimePoint(40s), limits::GiB); }
    SUBCASE("gc") { CHECK(node.inventory.collect_garbage(TimePoint(39s)) == 10 * limits::MiB); }
    CHECK(node.take_removals() == RemovedFiles{RemoveBlob::Files::blob_and_sidecar});
  }

  TEST_CASE("a damaged replica stays until a good copy is stored, or its object is deleted") {
    ReplicaNode node;
    node.store_replica(node.digest, 1000);
    node.inventory.content_damaged({}, node.digest);
    node.inventory.collect_garbage(TimePoint(24h));
    CHECK(node.take_removals().empty());
    SUBCASE("good copy") {
      node.inventory.content_found(TimePoint(24h), node.digest, 1000, {});
      CHECK(node.take_removals() == RemovedFiles{RemoveBlob::Files::replaced_damaged});
    }
    SUBCASE("deleted") {
      node.inventory.release_hold(TimePoint(24h), node.digest, cache::Hold::replica);
      node.inventory.disk_free(TimePoint(25h), limits::GiB);
      CHECK(node.take_removals() == RemovedFiles{RemoveBlob::Files::damaged});
    }
  }

  TEST_CASE("eviction does not look at replicas, and the quota counts disk blocks") {
    cache::Catalog catalog(40 * limits::KiB, 4 * limits::KiB);
    for (int i = 0; i < 4; ++i)
      catalog.add_blob(testing::digest_named(std::to_string(i)), 400, {}, true);
    CHECK(catalog.by_use().empty());
    const cache::Eviction eviction({});
    const auto fits = [&](std::uint64_t size) {
      return eviction.make_room(catalog, size, limits::GiB, [](const Digest&) { return false; })
          .possible;
    };
    CHECK(fits(4096));
    CHECK(!fits(4097));
  }

  TEST_CASE("a full cache evicts also when it has as many keepers as one eviction may test") {
    ReplicaNode node;
    for (int i = 0; i < 2000; ++i)
      node.inventory.content_found({}, testing::digest_named(std::to_string(i)), 50'000, {});
    CHECK(node.inventory.make_room({}, 60'000));
    CHECK(node.take_removals().size() == 2);
  }

  TEST_CASE("a new layer is announced however many blobs the node has") {
    ReplicaNode node;
    node.distributor.store_scanned({});
    for (std::size_t i = 0; i < limits::ids_per_origin_max; ++i)
      node.inventory.content_found({}, testing::digest_named(std::to_string(i)), 1, {});
    const Digest layer = testing::digest_named("layer");
    node.inventory.content_found({}, layer, 1000, {});
    CHECK(node.distributor.gossip().content_size(layer) == 1000);
    node.store_replica(node.digest, 1000);
    CHECK(!node.distributor.gossip().content_size(node.digest));
  }
}

}  // namespace
}  // namespace waggle::node
