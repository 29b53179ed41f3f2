// Chunks that are hashed side by side, against the same chunks hashed one by one.
#include "node/blobs/fetch/link_queue_driver.hpp"

#include "base/crypto/sha256_lanes.hpp"
#include "base/limits.hpp"

#include <doctest/doctest.h>

#include <map>

using namespace waggle;

TEST_SUITE("node/link_queue") {
  TEST_CASE(
      "each chunk is handled once, and those of one size that have piled up get their state") {
    node::LinkQueue queue(sha256_lanes_max);
    Sha256 whole;
    std::map<int, Midstate> expected;
    std::map<int, std::optional<Midstate>> found;
    constexpr int count = 7;
    for (int i = 0; i < count; ++i) {
      const std::size_t size = (i == 2 ? 1 : 2) * limits::block_bytes;
      const Midstate begin = whole.midstate();
      const auto pieces = std::make_shared<transfer::ChunkPieces>();
      for (std::size_t at = 0; at < size; at += 40'000) {
        const Bytes piece(std::min<std::size_t>(40'000, size - at),
                          static_cast<std::byte>(at / 999));
        pieces->put(at, transfer::SharedBytes::copy_of(piece));
        whole.update(piece);
      }
      expected[i] = whole.midstate();
      queue.add(
          {begin, size, pieces, [&, i](const auto& end) { CHECK(found.emplace(i, end).second); }});
    }
    for (int i = 0; i < count; ++i) queue.run();
    for (int i = 0; i < count; ++i)
      CHECK((found.at(i) == (i == 2 ? std::nullopt : std::optional(expected[i]))));
  }
}
