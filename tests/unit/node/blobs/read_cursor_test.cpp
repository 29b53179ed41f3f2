// Which bytes of an unfinished download a client may have.
#include "node/blobs/read_cursor.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::node;
using content::Source;
using mirror::parse_range;

namespace {

constexpr std::uint64_t chunk_bytes = 256 * limits::KiB;
constexpr std::uint64_t blob_bytes = 64 * chunk_bytes;
constexpr content::ReadPolicy whole_body{.kind = content::ReadKind::whole};
constexpr content::ReadPolicy resumed{.kind = content::ReadKind::part};
constexpr content::ReadPolicy lazy{.kind = content::ReadKind::container_scan};

SwarmProgress progress_with(std::uint32_t chunk_count, std::uint64_t size = blob_bytes) {
  SwarmProgress progress;
  progress.set_size(size);
  for (std::uint32_t chunk = 0; chunk < chunk_count; ++chunk)
    progress.add_chunk(ChunkIndex{chunk}, Source::peer);
  return progress;
}

}  // namespace

TEST_SUITE("node/read_cursor") {
  TEST_CASE("the tail waits for the proof if the policy holds it") {
    SwarmProgress progress = progress_with(64);
    const ReadCursor holding(std::nullopt, whole_body);
    CHECK(holding.readable_until(progress) == blob_bytes - 64 * limits::KiB);
    CHECK(ReadCursor(parse_range("bytes=1-"), resumed).readable_until(progress) == blob_bytes);
    progress.set_proven();
    CHECK(holding.readable_until(progress) == blob_bytes);
  }

  TEST_CASE("a large blob has a reserve for the time of its proof, which never reaches the tail") {
    constexpr std::uint64_t size = 4 * limits::GiB, tail = size - 64 * limits::KiB;
    SwarmProgress progress = progress_with(1023, size);
    ReadCursor cursor(std::nullopt, whole_body);
    cursor.seek(cursor.readable_until(progress));
    CHECK_FALSE(cursor.is_at_reserve(progress));
    progress.add_chunk(ChunkIndex{1023}, Source::peer);
    int steps = 0;
    for (cursor.seek(cursor.readable_until(progress)); cursor.is_at_reserve(progress); ++steps) {
      cursor.release_from_reserve();
      REQUIRE(cursor.readable_until(progress) == cursor.offset() + 1);
      cursor.seek(cursor.offset() + 1);
    }
    CHECK(steps == 1024);
    CHECK(cursor.readable_until(progress) == tail);
    progress.set_proven();
    CHECK(ReadCursor(std::nullopt, whole_body).readable_until(progress) == size);
  }

  TEST_CASE("with own bytes only, chunks of other nodes wait for the proof or for upstream") {
    SwarmProgress progress = progress_with(64);
    progress.add_chunk(ChunkIndex{1}, Source::upstream);
    progress.add_chunk(ChunkIndex{2}, Source::local);  // kept over a restart, from anywhere
    ReadCursor cursor(std::nullopt, whole_body, true);
    CHECK(cursor.readable_until(progress) == 0);
    CHECK_FALSE(cursor.offer_first(progress, 0, Bytes(100), Source::peer));
    cursor.confirm(16, 32);
    CHECK(cursor.readable_until(progress) == 0);
    cursor.seek(20);
    CHECK(cursor.readable_until(progress) == 32);
    cursor.seek(chunk_bytes + 5);
    CHECK(cursor.readable_until(progress) == 2 * chunk_bytes);
    cursor.seek(2 * chunk_bytes);
    CHECK(cursor.readable_until(progress) == 2 * chunk_bytes);
    progress.set_proven();
    CHECK(cursor.readable_until(progress) == blob_bytes);
  }

  TEST_CASE("of a tainted digest nothing is served before the proof") {
    SwarmProgress progress = progress_with(64);
    progress.set_tainted();
    ReadCursor cursor(parse_range("bytes=5-"), resumed);
    CHECK(cursor.readable_until(progress) == 5);
    CHECK_FALSE(cursor.offer_first(progress, 0, Bytes(100), Source::upstream));
    progress.set_proven();
    CHECK(cursor.readable_until(progress) == blob_bytes);
  }

  TEST_CASE("a lazy range of up to 8 MiB must be complete before its answer begins") {
    CHECK(ReadCursor(parse_range("bytes=10-99"), lazy).needed_until(blob_bytes) == 100);
    CHECK(ReadCursor(parse_range("bytes=10-99"), lazy).needed_until(50) == 50);
    CHECK(ReadCursor(parse_range("bytes=0-8388607"), lazy).needed_until(blob_bytes) == 8388608);
    CHECK(ReadCursor(parse_range("bytes=0-8388608"), lazy).needed_until(blob_bytes) == 1);
    CHECK(ReadCursor(parse_range("bytes=10-99"), resumed).needed_until(blob_bytes) == 11);
  }

  TEST_CASE("a suffix range starts where the size puts it") {
    ReadCursor cursor(parse_range("bytes=-100"), resumed);
    CHECK(cursor.seek_suffix(1000));
    CHECK(cursor.offset() == 900);
    CHECK(cursor.seek_suffix(40));
    CHECK(cursor.offset() == 0);
    CHECK_FALSE(ReadCursor(parse_range("bytes=7-"), resumed).seek_suffix(1000));
  }

  TEST_CASE("first bytes are taken at the cursor, once") {
    const SwarmProgress progress = progress_with(0);
    ReadCursor cursor(parse_range("bytes=12-"), resumed);
    CHECK_FALSE(cursor.offer_first(progress, 13, as_bytes("abcdef"), Source::peer));
    CHECK_FALSE(cursor.offer_first(progress, 6, as_bytes("abcdef"), Source::peer));
    REQUIRE(cursor.offer_first(progress, 10, as_bytes("abcdef"), Source::upstream));
    CHECK(cursor.source(progress) == Source::upstream);
    Bytes buffer(3);
    CHECK(cursor.take_first(buffer) == 3);
    CHECK(as_text(buffer) == "cde");
    CHECK(cursor.take_first(buffer) == 1);
    CHECK(cursor.offset() == 16);
    CHECK_FALSE(cursor.offer_first(progress, 16, as_bytes("gh"), Source::upstream));
  }

  TEST_CASE("moving the cursor drops the first bytes") {
    ReadCursor cursor(std::nullopt, whole_body);
    REQUIRE(cursor.offer_first(progress_with(0), 0, Bytes(100), Source::peer));
    cursor.seek(0);
    CHECK(cursor.has_first());
    cursor.seek(1);
    CHECK_FALSE(cursor.has_first());
  }

  TEST_CASE("long lazy reads, suffix ranges and blobs of one chunk get no first bytes") {
    const auto takes = [](ReadCursor cursor, std::uint64_t size) {
      return cursor.offer_first(progress_with(0, size), 0, Bytes(100), Source::upstream);
    };
    CHECK(takes({parse_range("bytes=0-9"), resumed}, blob_bytes));
    CHECK(takes({parse_range("bytes=0-9"), lazy}, blob_bytes));
    CHECK_FALSE(takes({parse_range("bytes=0-1048576"), lazy}, blob_bytes));
    CHECK_FALSE(takes({parse_range("bytes=-9"), resumed}, blob_bytes));
    CHECK_FALSE(takes({parse_range("bytes=0-9"), resumed}, 1000));
  }
}
