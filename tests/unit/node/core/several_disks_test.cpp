// The inventory with several disks, against a model of their file systems; and the rules for paths.
#include "base/prng.hpp"
#include "config/disk_entries.hpp"
#include "node/core/inventory.hpp"
#include "node/settings/known_disk.hpp"
#include "unit/node/lone_node.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {
namespace {

using cache::DiskId;
using limits::MiB;

/// Disk 0 is the data directory, which is not listed.
class DiskWorld final : Inventory::Host {
 public:
  static constexpr DiskId count = 4;
  static constexpr std::uint64_t disk_bytes = 60 * MiB, min_free_bytes = 8 * MiB;

  explicit DiskWorld(std::uint64_t quota_bytes) : inventory(config_of(quota_bytes), {}, {}, *this) {
    inventory.disks_free({}, std::vector(count, disk_bytes));
  }

  std::optional<DiskId> begin(std::uint64_t size) {
    const transfer::CreateBlob create{
        SwarmId{++serial_}, {testing::digest_named(std::to_string(serial_)), "o"}, size};
    if (!inventory.begin_download(now(), create)) return std::nullopt;
    running[create.swarm] = create;
    return inventory.disk_of(create.swarm);
  }
  /// Commits the oldest download, unless its disk has stopped.
  void end(bool pins) {
    const transfer::CreateBlob create = running.extract(running.begin()).mapped();
    const DiskId disk = inventory.disk_of(create.swarm).value_or(0);
    if (!inventory.disks().takes_blobs(disk))
      return inventory.close_blob(now(), {create.swarm, true});
    for (std::uint32_t chunk = 0; chunk < BlobLayout(create.size).chunk_count(); ++chunk)
      inventory.chunk_ready(now(), {create.swarm, ChunkIndex{chunk}});
    inventory.committed(now(),
                        {.swarm = create.swarm, .digest = create.key.digest, .size = create.size});
    files[create.key.digest] = {disk, create.size, pins};
    inventory.set_pinned(create.key.digest, pins);
  }
  void set_state(DiskId disk, DiskState state) {
    const bool is_gone = state == DiskState::missing;
    std::set<Digest> own;
    for (const auto& [digest, file] : files) {
      if (is_gone && file.disk == disk) own.insert(digest);
    }
    const auto lost =
        inventory.disk_changed(now(), {state, is_gone ? state : DiskState::healthy}, disk);
    REQUIRE(std::set(lost.begin(), lost.end()) == own);
    for (const Digest& digest : own) files.erase(digest);
  }
  void check(std::uint64_t quota_bytes) {
    inventory.catalog().check_invariants();
    std::vector<std::uint64_t> used(count);
    for (const auto& [digest, file] : files) {
      used[file.disk] += file.size;
      REQUIRE(announced_.contains(digest));
    }
    REQUIRE(announced_.size() == files.size());
    for (DiskId disk = 0; disk < count; ++disk)
      inventory.disk_measured(disk_bytes - used[disk], disk);
    for (const auto& [swarm, create] : running)
      used[inventory.disk_of(swarm).value_or(0)] += create.size;
    REQUIRE(used[0] == 0);
    REQUIRE(std::ranges::max(used) <= disk_bytes - min_free_bytes);
    REQUIRE(used[1] + used[2] + used[3] <= quota_bytes);
  }

  struct File {
    DiskId disk = 0;
    std::uint64_t size = 0;
    bool is_pinned = false;
  };
  std::map<Digest, File> files;
  std::map<SwarmId, transfer::CreateBlob> running;
  Inventory inventory;

 private:
  static InventoryConfig config_of(std::uint64_t quota_bytes) {
    InventoryConfig config{.quota_bytes = quota_bytes,
                           .disks = std::vector(count, DiskConfig{min_free_bytes})};
    config.disks.front().is_listed = false;
    return config;
  }
  [[nodiscard]] TimePoint now() const { return TimePoint(std::chrono::seconds(serial_)); }

  void serve(TimePoint /*now*/, const Digest& /*digest*/,
             std::optional<std::uint64_t> /*size*/) override {}
  void announce(TimePoint /*now*/, const Digest& digest,
                std::optional<std::uint64_t> size) override {
    announced_.erase(digest);
    if (size) announced_.insert(digest);
  }
  void execute(RemoveBlob remove) override {
    const File file = files.at(remove.digest);
    REQUIRE_FALSE(file.is_pinned);
    REQUIRE(inventory.disks().status_of(file.disk).is_writable());
    files.erase(remove.digest);
  }
  void execute(RemovePartial /*remove*/) override {}
  std::vector<NodeId> holders_of(const Digest& /*digest*/) override { return {}; }
  void settle(TimePoint /*now*/) override {}
  [[nodiscard]] TimePoint input_time() const override { return now(); }

  std::uint32_t serial_ = 0;
  std::set<Digest> announced_;
};

TEST_SUITE("node/several_disks") {
  TEST_CASE("in random lives each disk keeps its reserve, and loses only its own blobs") {
    constexpr std::array states{DiskState::healthy,   DiskState::healthy, DiskState::healthy,
                                DiskState::read_only, DiskState::hung,    DiskState::missing};
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      CAPTURE(seed);
      Prng random(seed);
      const std::uint64_t quota_bytes = (seed % 2 == 0 ? 100 : 1000) * MiB;
      DiskWorld world(quota_bytes);
      for (int step = 0; step < 400; ++step) {
        const std::uint64_t size = 1 + random.below(12 * MiB);
        if (random.chance(0.05)) {
          world.set_state(static_cast<DiskId>(1 + random.below(3)),
                          states.at(random.below(states.size())));
        } else if (!world.running.empty() && random.chance(0.55)) {
          world.end(random.chance(0.1));
        } else {
          const bool must_fit = world.running.empty() && size <= world.inventory.blob_room_bytes();
          const auto disk = world.begin(size);
          REQUIRE((disk ? world.inventory.disks().takes_blobs(*disk) : !must_fit));
        }
        world.inventory.upkeep({});
        world.check(quota_bytes);
      }
    }
  }

  TEST_CASE("downloads at the same time go to different disks, also to the fullest") {
    DiskWorld world(1000 * MiB);
    const auto fullest = world.begin(30 * MiB);
    world.end(false);
    CHECK(world.begin(MiB) != fullest);
    CHECK(world.begin(MiB) != fullest);
    CHECK(world.begin(MiB) == fullest);
  }

  TEST_CASE("a path that has fallen to the boot disk is missing, until the operator accepts it") {
    const KnownDisk known{.site = {2, true}};
    CHECK(why_missing(known, {.site = {2, true}, .exists = false}).empty());
    CHECK_FALSE(why_missing(known, {.site = {0, true}, .marker = "/data\n"}).empty());
    CHECK_FALSE(why_missing(known, {.site = {2, false}}).empty());
    CHECK(why_missing(known, {.site = {0, false}, .marker = ""}).empty());
    CHECK(why_missing(std::nullopt, {}).empty());
    CHECK_FALSE(why_missing(std::nullopt, {.unmounted = "/mnt/a"}).empty());
  }

  TEST_CASE("the file of known disks has the documented lines") {
    const std::string line = "1 0 2 1 4096 /mnt/my disk/waggle\n";
    const KnownDiskMap disks{{"/mnt/my disk/waggle", {false, {2, true}, 4096}}};
    CHECK(decode_known_disks("2 1 1 1 1 /newer\nrubbish\n" + line) == disks);
    CHECK(encode_known_disks(disks) == line);
  }

  TEST_CASE("entries are nested only by whole parts of their paths") {
    const auto problem_of = [](const std::vector<std::string>& entries) {
      return disk_entries_problem(entries, entries, "/data");
    };
    CHECK(problem_of({"/mnt/1", "/mnt/10", "/data"}).empty());
    CHECK(problem_of({"/data/nvme0", "/data/blobs2"}).empty());
    CHECK(problem_of({"/data", "/data/nvme0"}).contains("nested"));
  }
}

}  // namespace
}  // namespace waggle::node
