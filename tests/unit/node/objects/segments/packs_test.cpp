// Records in packs, and what the index of packs knows after a restart.
#include "node/objects/segments/pack_index_driver.hpp"
#include "unit/node/settled_writer.hpp"
#include "unit/node/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <list>
#include <set>

using namespace waggle;
using namespace waggle::node;

namespace {

struct PackDisk : testing::SettledWriter {
  testing::TemporaryDirectory directory;
  std::string path = directory.path + "/packs";
  std::set<Digest> stored;
  std::list<PackIndex> indexes;

  PackIndex& open() {
    settle();
    PackIndex& index = indexes.emplace_back(writer, path);
    index.load([this](const Digest& digest) { return stored.contains(digest); });
    return index;
  }
  Digest write(PackIndex& index, const std::string& name, const std::vector<PackEntry>& entries) {
    const auto pack = index.add_pack();
    for (const PackEntry& entry : entries) index.add_record(pack, entry);
    const Digest digest = *stored.insert(sha256_of(as_bytes(name))).first;
    index.seal(pack, {digest, false}, entries);
    return digest;
  }
};

std::optional<std::uint32_t> packed_offset(PackIndex& index, DirectoryKey key) {
  const auto location = index.find(key);
  return location ? std::optional(location->offset) : std::nullopt;
}

}  // namespace

TEST_SUITE("node/packs") {
  TEST_CASE("a change of any byte of a packed record is noticed") {
    content::CachedRecord record;
    record.name = sha256_of(as_bytes("name"));
    record.label = "s3://b/k";
    record.bytes = "content";
    Bytes pack;
    append_to_pack(pack, 1234, encode_record(record));
    const PackedRecord read = read_from_pack(pack).value_or(PackedRecord());
    CHECK(read.confirmed_unix_ms == 1234);
    CHECK(decode_record(read.body).value().bytes == "content");
    for (std::byte& byte : pack) {
      byte ^= std::byte{1};
      CHECK_FALSE(read_from_pack(pack).has_value());
      byte ^= std::byte{1};
    }
  }

  TEST_CASE("a restart keeps the records of stored packs, but no removed one") {
    PackDisk disk;
    PackIndex& index = disk.open();
    disk.write(index, "kept", {{1, 0, 10}, {2, 10, 10}});
    disk.stored.erase(disk.write(index, "evicted", {{3, 0, 10}}));
    index.remove_record(1);
    PackIndex& restarted = disk.open();
    CHECK(restarted.record_count() == 1);
    CHECK(packed_offset(restarted, 2) == 10);
  }

  TEST_CASE("a replaced record does not come back when its successor was never written") {
    PackDisk disk;
    PackIndex& index = disk.open();
    disk.write(index, "old", {{1, 0, 10}});
    index.add_record(index.add_pack(), {1, 50, 10});
    CHECK(packed_offset(index, 1) == 50);
    PackIndex& restarted = disk.open();
    CHECK_FALSE(restarted.find(1).has_value());
  }

  TEST_CASE("a torn journal keeps its whole frames, and takes further packs") {
    PackDisk disk;
    PackIndex& index = disk.open();
    disk.write(index, "first", {{1, 0, 10}});
    disk.write(index, "torn", {{2, 0, 10}});
    disk.settle();
    std::filesystem::resize_file(disk.path, std::filesystem::file_size(disk.path) - 3);
    PackIndex& second = disk.open();
    disk.write(second, "later", {{3, 7, 10}});
    PackIndex& third = disk.open();
    CHECK(third.record_count() == 2);
    CHECK(packed_offset(third, 3) == 7);
  }

  TEST_CASE("changes during a rewrite of the journal are kept") {
    PackDisk disk;
    PackIndex& index = disk.open();
    constexpr std::uint32_t count = 50'000;
    const auto key = [](std::uint32_t i) { return first_key_of(i % partition_count) + i; };
    std::vector<PackEntry> entries;
    entries.reserve(count);
    for (std::uint32_t i = 0; i < count; ++i) entries.push_back({key(i), i, 1});
    disk.write(index, "large", entries);
    std::uint32_t steps = 0;
    const auto work = boost::asio::make_work_guard(disk.context);
    for (disk.context.restart(); steps < 6; ++steps) {
      disk.context.run_one();
      index.remove_record(key(steps * 1000));
      disk.write(index, std::to_string(steps), {{key(steps * 1000 + 1), 7, 1}});
    }
    PackIndex& restarted = disk.open();
    CHECK(restarted.record_count() == count - steps);
    CHECK_FALSE(restarted.find(key(0)).has_value());
    CHECK(packed_offset(restarted, key(1001)) == 7);
  }

  TEST_CASE("a pack with more entries than one frame holds is loaded whole") {
    PackDisk disk;
    PackIndex& index = disk.open();
    std::vector<PackEntry> entries;
    entries.reserve(9000);
    for (std::uint32_t i = 0; i < 9000; ++i)
      entries.push_back({first_key_of(i % partition_count) + i, i, 1});
    disk.write(index, "large", entries);
    const PackIndex& restarted = disk.open();
    CHECK(restarted.record_count() == 9000);
    CHECK(restarted.packs().size() == 1);
  }
}
