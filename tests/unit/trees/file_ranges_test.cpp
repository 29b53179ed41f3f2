// FileRanges against a flag for each byte.
#include "trees/file_ranges.hpp"

#include "base/prng.hpp"

#include <doctest/doctest.h>

using namespace waggle;

TEST_SUITE("trees/file_ranges") {
  TEST_CASE("in 500 bundles, exactly the bytes of files are shown") {
    constexpr std::size_t size = 40;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      CAPTURE(seed);
      Prng prng(seed);
      std::vector<mirror::PlacedFile> files(prng.below(6));
      Bytes shown(size);
      for (mirror::PlacedFile& placed : files) {
        placed.offset = prng.below(30);
        placed.file.size = prng.below(10);
        std::ranges::fill(MutableByteView(shown).subspan(placed.offset, placed.file.size),
                          std::byte{1});
      }
      const mirror::FileRanges ranges(files);
      const std::uint64_t offset = prng.below(size);
      const ByteView expected = ByteView(shown).subspan(offset, 1 + prng.below(size - offset));
      CHECK(ranges.only_files(offset, Bytes(expected.size(), std::byte{1})) == to_bytes(expected));
      CHECK(ranges.cover(offset, expected.size()) ==
            (std::ranges::count(expected, std::byte{0}) == 0));
    }
  }
}
