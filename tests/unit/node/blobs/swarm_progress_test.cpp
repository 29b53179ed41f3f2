// The readers' view of a download.
#include "node/blobs/swarm_progress.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::node;
using content::Source;

namespace {

constexpr std::uint64_t chunk_bytes = 256 * limits::KiB;
constexpr std::uint64_t blob_bytes = 16 * chunk_bytes + 10;

}  // namespace

TEST_SUITE("node/swarm_progress") {
  TEST_CASE("a chunk adds its bytes once, and only inside the layout") {
    SwarmProgress progress;
    CHECK(progress.add_chunk(ChunkIndex{0}, Source::peer) == 0);
    progress.set_size(blob_bytes);
    CHECK(progress.add_chunk(ChunkIndex{0}, Source::peer) == chunk_bytes);
    CHECK(progress.add_chunk(ChunkIndex{0}, Source::peer) == 0);
    CHECK(progress.add_chunk(ChunkIndex{16}, Source::upstream) == 10);
    CHECK(progress.add_chunk(ChunkIndex{17}, Source::peer) == 0);
    CHECK(progress.source_at(chunk_bytes - 1) == Source::peer);
    CHECK(progress.source_at(blob_bytes - 1) == Source::upstream);
  }

  TEST_CASE("the head is kept from before the size until the first chunk") {
    SwarmProgress progress;
    progress.set_head(Bytes(100));
    progress.set_size(blob_bytes);
    progress.add_chunk(ChunkIndex{1}, Source::peer);
    CHECK(progress.head().size() == 100);
    progress.add_chunk(ChunkIndex{0}, Source::peer);
    CHECK(progress.head().empty());
  }

  TEST_CASE("a discarded download starts over with nothing but its taint") {
    SwarmProgress progress;
    progress.set_size(blob_bytes);
    progress.add_chunk(ChunkIndex{1}, Source::peer);
    progress.set_head(Bytes(100));
    progress.set_proven();
    progress.set_tainted();
    progress.discard();
    CHECK_FALSE(progress.layout());
    CHECK_FALSE(progress.is_proven());
    CHECK(progress.head().empty());
    CHECK(progress.is_tainted());
    progress.set_size(blob_bytes);
    CHECK(progress.add_chunk(ChunkIndex{1}, Source::peer) == chunk_bytes);
  }
}
