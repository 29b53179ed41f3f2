// What HashLink is answered: whatever a peer told, the answers are those of hashing in order.
#include "transfer/verify/link_hashes.hpp"

#include "base/limits.hpp"
#include "base/prng.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;

namespace {

/// Ten chunks, the last of nine bytes.
const Bytes& content() {
  static const Bytes bytes = [] {
    Prng prng(3);
    Bytes made(9 * limits::chunk_bytes_min + 9);
    for (auto& b : made) b = static_cast<std::byte>(prng.next() & 0xffU);
    return made;
  }();
  return bytes;
}

bool read_content(std::uint64_t offset, MutableByteView out) {
  std::copy_n(content().begin() + static_cast<std::ptrdiff_t>(offset), out.size(), out.begin());
  return true;
}

}  // namespace

TEST_SUITE("transfer/link_hashes") {
  TEST_CASE("told states, true or false, change no answer") {
    const BlobLayout layout(content().size());
    REQUIRE(layout.chunk_count() == 10);
    std::vector<Midstate> truth;
    Sha256 hash;
    for (std::uint32_t i = 0; i < 9; ++i) {
      hash.update(ByteView(content()).subspan(layout.chunk_offset(ChunkIndex{i}),
                                              layout.chunk_size(ChunkIndex{i})));
      truth.push_back(hash.midstate());
    }
    for (const std::uint32_t first : {0U, 3U, 9U}) {
      const std::uint32_t count = 10 - first;
      for (std::size_t told = 0; told < count; ++told) {
        for (std::size_t wrong = 0; wrong <= told; ++wrong) {  // `told`: none of them
          CAPTURE(first);
          CAPTURE(told);
          CAPTURE(wrong);
          HashLink job{.chunk = ChunkIndex{first}, .begin = sha256_initial_midstate()};
          if (first > 0) job.begin = truth[first - 1];
          job.count = count;
          job.told.assign(truth.begin() + first, truth.begin() + first + told);
          if (wrong < told) job.told[wrong].bytes[5] ^= std::byte{1};
          const auto links = hash_links(job, layout, read_content);
          REQUIRE(links.size() == count);
          for (std::uint32_t i = 0; i + 1 < count; ++i) CHECK(links[i].end == truth[first + i]);
          CHECK(links.back().digest == sha256_of(content()));
        }
      }
    }
  }

  TEST_CASE("a chunk that cannot be read ends the answers") {
    const BlobLayout layout(content().size());
    const auto torn = [&](std::uint64_t offset, MutableByteView out) {
      return offset + out.size() <= layout.chunk_offset(ChunkIndex{2}) && read_content(offset, out);
    };
    for (const std::size_t told : {0U, 3U}) {
      HashLink job{.chunk = ChunkIndex{0}, .begin = sha256_initial_midstate(), .count = 4};
      job.told.resize(told);
      const auto links = hash_links(job, layout, torn);
      REQUIRE(links.size() == 3);
      CHECK(links[1].end.has_value());
      CHECK_FALSE(links[2].end.has_value());
      CHECK_FALSE(links[2].digest.has_value());
    }
  }
}
