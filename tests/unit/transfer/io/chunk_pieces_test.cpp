// ChunkPieces against a plain array of bytes.
#include "transfer/io/chunk_pieces.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace waggle;
using namespace waggle::transfer;

namespace {

SharedBytes piece_of(std::size_t size, int value) {
  return SharedBytes::copy_of(Bytes(size, static_cast<std::byte>(value)));
}

Bytes joined(const ChunkPieces& pieces, std::size_t size) {
  Bytes room(size, std::byte{0xff});
  return to_bytes(pieces.join(room));
}

}  // namespace

TEST_SUITE("transfer/chunk_pieces") {
  TEST_CASE("pieces in any order and overlap read like an array, and gaps cannot be sliced") {
    constexpr std::size_t size = 40'000;
    std::mt19937 random(1);
    for (int round = 0; round < 10; ++round) {
      ChunkPieces pieces;
      Bytes expected(size);
      for (int value = 1; value <= 20; ++value) {
        const std::size_t length = random() % 9'000;
        const std::size_t offset = random() % (size - length) / 1000 * 1000;
        pieces.put(offset, piece_of(length, value));
        std::fill_n(expected.data() + offset, length, static_cast<std::byte>(value));
        REQUIRE((joined(pieces, size) == expected));
        Bytes viewed;
        for (const ByteView view : pieces.views(size - 100))
          viewed.insert(viewed.end(), view.begin(), view.end());
        REQUIRE(std::ranges::equal(viewed, ByteView(expected).first(size - 100)));
        const ByteView part = ByteView(expected).subspan(random() % 30'000, random() % 10'000);
        const auto slice =
            pieces.slice(static_cast<std::size_t>(part.data() - expected.data()), part.size());
        REQUIRE(slice.has_value() == (std::ranges::count(part, std::byte{0}) == 0));
        if (slice) REQUIRE((joined(*slice, part.size()) == to_bytes(part)));
        Bytes room(part.size(), std::byte{0xff});
        REQUIRE(std::ranges::equal(
            pieces.join(room, static_cast<std::size_t>(part.data() - expected.data())), part));
      }
    }
  }

  TEST_CASE("a slice of one frame is no copy, and keeps its bytes when the chunk is repaired") {
    ChunkPieces pieces;
    const SharedBytes frame = piece_of(16'384, 1);
    pieces.put(0, piece_of(16'384, 2));
    pieces.put(16'384, frame);
    const ChunkPieces slice = pieces.slice(16'400, 100).value();
    pieces.put(16'384, piece_of(16'384, 3));
    Bytes room(100);
    CHECK(slice.join(room).data() == frame.view.data() + 16);
    CHECK(joined(slice, 100) == Bytes(100, std::byte{1}));
  }

  TEST_CASE("frames of one byte do not cost a piece each") {
    constexpr std::size_t size = 2 * ChunkPieces::piece_bytes_min;
    ChunkPieces pieces;
    Bytes expected;
    for (std::size_t i = 0; i < size; ++i) {
      pieces.put(i, piece_of(1, static_cast<int>(i % 251)));
      expected.push_back(static_cast<std::byte>(i % 251));
    }
    CHECK(pieces.piece_count() == 2);
    CHECK((joined(pieces, size) == expected));
  }
}
