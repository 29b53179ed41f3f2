// SHA-256 of several pieces at once: FIPS 180's own example, and OpenSSL on the same bytes.
#include "base/crypto/sha256_lanes.hpp"

#include "base/crypto/sha256_steps.hpp"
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

  TEST_CASE("hints never change a hash: not the right ones, those of other bytes, or too few") {
    constexpr std::size_t count = 21;
    Bytes bytes(count * sha256_step_bytes + 100);
    const auto states_of = [](ByteView all) {
      std::vector<Midstate> states;
      for (Sha256 hash; states.size() < count; states.push_back(hash.midstate()))
        hash.update(all.subspan(hash.length(), sha256_step_bytes));
      return states;
    };
    const auto check = [&](std::span<const Midstate> hints, std::size_t begin) {
      Sha256 hash;
      hash.update(ByteView(bytes).first(begin));
      CHECK((sha256_in_steps(hash, ByteView(bytes).subspan(begin), hints) == states_of(bytes)));
      CHECK(hash.finish() == sha256_of(bytes));
    };
    for (const std::size_t step : {0U, 7U, 15U, 16U, 20U}) {
      const std::vector<Midstate> hints = states_of(bytes);
      check(hints, step % 2);
      check(std::span(hints).first(step), 0);
      bytes[step * sha256_step_bytes] = std::byte{1};
      check(hints, 0);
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
