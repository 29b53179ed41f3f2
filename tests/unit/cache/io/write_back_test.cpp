// What is left for the final sync of a large file, and a disk that fails before it.
#include "cache/io/write_back_driver.hpp"

#include "cache/io/new_blob_driver.hpp"
#include "unit/cache/io/store_fixture.hpp"
#include "unit/node/temporary_directory.hpp"

#include <utility>

using namespace waggle;
using namespace waggle::cache;
using limits::MiB;

namespace {

/// As Linux does, it reports a failed write to the first who waits, and not to a later sync.
class CountingDisk : public PosixFileOps {
 public:
  Result<void> write_back(int /*file*/, std::uint64_t /*offset*/, std::uint64_t size,
                          bool waits) override {
    (waits ? awaited : started) += size;
    if (waits && std::exchange(fails_once, false)) return CacheError::io;
    return {};
  }

  std::uint64_t started = 0, awaited = 0;
  bool fails_once = false;
};

struct LargeFile {
  /// Reports chunks of 4 MiB with gaps between them, as a swarm stores them.
  Result<void> write(std::uint64_t bytes) {
    for (const std::uint64_t end = written + bytes; written < end;) {
      write_back.add(2 * written, 4 * MiB);
      written += 4 * MiB;
      if (!write_back.is_due()) continue;
      if (const auto ran = write_back.run(file); !ran) return ran;
    }
    return {};
  }

  CountingDisk disk;
  testing::TemporaryDirectory directory;
  File file = File::open(disk, directory.path + "/file", OpenMode::create).value();
  WriteBack write_back;
  std::uint64_t written = 0;
};

}  // namespace

TEST_SUITE("cache/write_back") {
  TEST_CASE("a small file is left to its sync, and a large one is never far ahead of the disk") {
    LargeFile large;
    REQUIRE(large.write(12 * MiB));
    CHECK(large.disk.started == 0);
    while (large.written < 1024 * MiB) {
      REQUIRE(large.write(4 * MiB));
      REQUIRE(large.written - large.disk.started < 16 * MiB);
      REQUIRE(large.written - large.disk.awaited <= 128 * MiB);
    }
    CHECK(large.written - large.disk.awaited >= 64 * MiB);  // the disk always has work
    CHECK(large.write_back.sync(large.file));
  }

  TEST_CASE("an error of the disk is not forgotten by the sync") {
    LargeFile large;
    large.disk.fails_once = true;
    CHECK_FALSE(large.write(256 * MiB));
    CHECK_FALSE(large.write_back.sync(large.file));
  }

  TEST_CASE("a new blob with bytes that were hashed but not written is not committed") {
    CountingDisk disk;
    const testing::TemporaryDirectory directory;
    const auto store = must_open(directory.path, disk);
    const auto blob = store->begin_new().value();
    REQUIRE(blob->append(as_bytes("a")));
    blob->add_to_hash(as_bytes("b"), {});
    CHECK_FALSE(store->commit_new(*blob));
    REQUIRE(blob->write(as_bytes("b")));
    CHECK(store->commit_new(*blob));
  }

  TEST_CASE("chunks and appended bytes count towards write-back") {
    CountingDisk disk;
    const testing::TemporaryDirectory directory;
    const auto store = must_open(directory.path, disk);
    const Bytes chunk(4 * MiB);
    const auto partial = store->begin(sha256_of(Bytes(1)), test_origin, 4096 * MiB).value();
    const auto added = store->begin_new().value();
    for (std::uint32_t i = 0; i < 4; ++i) {
      REQUIRE(partial->write_chunk(ChunkIndex{i}, chunk, ProofKind::crec, Bytes(100)));
      REQUIRE(added->append(chunk));
    }
    CHECK((partial->needs_write_back() && partial->write_back()));
    CHECK((added->needs_write_back() && added->write_back()));
    CHECK(disk.started == 32 * MiB);
  }
}
