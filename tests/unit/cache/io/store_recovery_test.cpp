// Start-up recovery and sidecar pruning on directories that the test lays out file by file.
#include "cache/io/store_files_driver.hpp"
#include "cache/io/store_recovery_driver.hpp"
#include "unit/cache/io/memory_file_ops.hpp"
#include "unit/cache/io/store_fixture.hpp"

using namespace waggle;
using namespace waggle::cache;

namespace {

struct DataDirectory {
  MemoryFileOps ops;
  StorePaths paths{"/d"};

  DataDirectory() {
    for (const auto& directory : paths.directories()) REQUIRE(ops.make_directory(directory));
  }
  void put(const std::string& path, ByteView bytes) {
    const auto file = File::open(ops, path, OpenMode::truncate);
    REQUIRE(file);
    REQUIRE(file->pwrite(bytes, 0));
  }
  void put_blob(const TestBlob& blob, std::size_t size) {
    REQUIRE(ops.make_directory(paths.blob_directory(blob.digest)));
    put(paths.blob(blob.digest), ByteView(blob.bytes).first(size));
  }
  void put_sidecar(const TestBlob& blob) {
    put(paths.sidecar(blob.digest), encode_sidecar({blob.digest, blob.bytes.size(), {}}));
  }
  bool has(const std::string& path) { return ops.stat(path).has_value(); }
};

}  // namespace

TEST_SUITE("cache/store_recovery") {
  TEST_CASE("a blob shorter than its sidecar says is set aside; an intact one is reported") {
    DataDirectory disk;
    const TestBlob intact(100, 1);
    const TestBlob truncated(100, 2);
    disk.put_blob(intact, 100);
    disk.put_sidecar(intact);
    disk.put(disk.paths.pin(intact.digest), as_bytes("x"));
    disk.put_blob(truncated, 99);
    disk.put_sidecar(truncated);
    disk.put(disk.paths.sidecar(intact.digest) + ".tmp1", as_bytes("x"));

    const auto found = recover_store(disk.ops, disk.paths);
    REQUIRE(found);
    REQUIRE(found->blobs.size() == 1);
    CHECK(found->blobs[0].digest == intact.digest);
    CHECK(found->blobs[0].size_is_proven);
    CHECK(found->blobs[0].pinned);
    CHECK(found->removed == 1);   // the temporary file
    CHECK(found->sidecars == 2);  // a sidecar outlives its blob
    CHECK_FALSE(disk.has(disk.paths.blob(truncated.digest)));
    CHECK(found->damaged == std::vector{truncated.digest});
    CHECK(recover_store(disk.ops, disk.paths)->damaged == std::vector{truncated.digest});
  }

  TEST_CASE("an unreadable directory fails the recovery instead of looking empty") {
    DataDirectory disk;
    disk.ops.fail_at(0, CacheError::io);
    const auto found = recover_store(disk.ops, disk.paths);
    REQUIRE_FALSE(found);
    CHECK(found.error() == CacheError::io);
  }

  TEST_CASE("pruning stops at the requested count and spares the sidecars of stored blobs") {
    DataDirectory disk;
    const TestBlob stored(10, 1);
    disk.put_blob(stored, 10);
    for (std::uint64_t seed = 1; seed <= 4; ++seed) disk.put_sidecar(TestBlob(10, seed));
    CHECK(prune_sidecars(disk.ops, disk.paths, 2).value() == 2);
    CHECK(prune_sidecars(disk.ops, disk.paths, 0).value() == 0);
    CHECK(disk.ops.list(disk.paths.sidecars())->size() == 1);
    CHECK(read_proven_size(disk.ops, disk.paths, stored.digest) == 10);
  }
}
