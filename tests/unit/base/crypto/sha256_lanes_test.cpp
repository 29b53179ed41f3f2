// SHA-256 of several pieces at once: FIPS 180's own example, and OpenSSL on the same bytes.
#include "base/crypto/sha256_lanes.hpp"

#include "base/prng.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;

TEST_SUITE("base/sha256_lanes") {
  TEST_CASE("every lane gives the digest of FIPS 180-2 appendix B.1") {
    Bytes block(64);  // "abc", padded
    std::copy_n(as_bytes("abc").begin(), 3, block.begin());
    block[3] = std::byte{0x80};
    block[63] = std::byte{24};
    for (std::size_t count = 1; count <= sha256_lanes_max; ++count) {
      std::vector<Sha256Lane> lanes(count, {sha256_initial_midstate(), block});
      sha256_side_by_side(lanes);
      for (const Sha256Lane& lane : lanes) {
        CHECK(to_hex(lane.state.bytes) ==
              "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
      }
    }
  }

  TEST_CASE("different pieces from different states end as they do one by one") {
    Prng prng(5);
    Bytes bytes(64 * 40);
    for (auto& b : bytes) b = static_cast<std::byte>(prng.next() & 0xffU);
    for (std::size_t count = 0; count <= sha256_lanes_max; ++count) {
      for (const std::size_t blocks : {0U, 1U, 2U, 17U}) {
        CAPTURE(count);
        CAPTURE(blocks);
        std::vector<Sha256Lane> lanes(count);
        std::vector<Midstate> ends;
        for (std::size_t i = 0; i < count; ++i) {
          Sha256 hash;
          hash.update(ByteView(bytes).subspan(64 * i, 64));
          lanes[i] = {hash.midstate(), ByteView(bytes).subspan(64 * (i + 1), 64 * blocks)};
          hash.update(lanes[i].bytes);
          ends.push_back(hash.midstate());
        }
        sha256_side_by_side(lanes);
        for (std::size_t i = 0; i < count; ++i) CHECK(lanes[i].state == ends[i]);
      }
    }
  }
}
