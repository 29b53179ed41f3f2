// Chunks that may be given out unread.
#include "cache/checked_chunks.hpp"
#include "base/crypto/sha256.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::cache;
using namespace std::chrono_literals;

namespace {

const Digest blob = sha256_of(Bytes(1));
constexpr FileStamp written{100, 3'000'000};
constexpr TimePoint start{1h};

Digest digest_of(std::size_t number) { return sha256_of(as_bytes(std::to_string(number))); }

}  // namespace

TEST_SUITE("cache/checked_chunks") {
  TEST_CASE("what was checked is trusted, its neighbours are not") {
    CheckedChunks chunks;
    chunks.checked(start, blob, written, 3, ChunkIndex{1});
    CHECK(chunks.trusts(start, blob, written, ChunkIndex{1}, ChunkIndex{2}));
    CHECK_FALSE(chunks.trusts(start, blob, written, ChunkIndex{0}, ChunkIndex{2}));
    CHECK_FALSE(chunks.trusts(start, blob, written, ChunkIndex{1}, ChunkIndex{3}));
    CHECK_FALSE(chunks.trusts(start, digest_of(2), written, ChunkIndex{1}, ChunkIndex{2}));
  }

  TEST_CASE("a proven blob is trusted, for so long and while nobody writes to it") {
    CheckedChunks chunks;
    chunks.checked_all(start, blob, written, 3);
    const auto trusts = [&](TimePoint now, const FileStamp& stamp) {
      return chunks.trusts(now, blob, stamp, ChunkIndex{0}, ChunkIndex{3});
    };
    CHECK(trusts(start + CheckedChunks::trusted_for - 1ns, written));
    CHECK_FALSE(trusts(start + CheckedChunks::trusted_for, written));
    CHECK_FALSE(trusts(start, {101, 3'000'000}));
    CHECK_FALSE(trusts(start, {100, 2'999'999}));
    chunks.restamp(blob, {99, 3'000'000}, {101, 3'000'000});  // not the file that was checked
    CHECK_FALSE(trusts(start, {101, 3'000'000}));
    chunks.restamp(blob, written, {101, 3'000'000});
    CHECK(trusts(start, {101, 3'000'000}));
    chunks.forget(blob);
    CHECK_FALSE(trusts(start, {101, 3'000'000}));
  }

  TEST_CASE("checks of one chunk after the other don't prolong the first one's") {
    CheckedChunks chunks;
    chunks.checked(start, blob, written, 3, ChunkIndex{0});
    const TimePoint later = start + CheckedChunks::trusted_for - 1s;
    chunks.checked(later, blob, written, 3, ChunkIndex{1});
    CHECK(chunks.trusts(later, blob, written, ChunkIndex{0}, ChunkIndex{2}));
    CHECK_FALSE(chunks.trusts(later + 1s, blob, written, ChunkIndex{0}, ChunkIndex{1}));
  }

  TEST_CASE("beyond its bound the longest checked is forgotten") {
    CheckedChunks chunks;
    for (std::size_t i = 0; i <= CheckedChunks::blobs_max; ++i)
      chunks.checked_all(start + i * 1ms, digest_of(i), written, 1);
    const TimePoint now = start + 10s;
    CHECK_FALSE(chunks.trusts(now, digest_of(0), written, ChunkIndex{0}, ChunkIndex{1}));
    CHECK(chunks.trusts(now, digest_of(1), written, ChunkIndex{0}, ChunkIndex{1}));
    CHECK(chunks.trusts(now, digest_of(CheckedChunks::blobs_max), written, ChunkIndex{0},
                        ChunkIndex{1}));
  }
}
