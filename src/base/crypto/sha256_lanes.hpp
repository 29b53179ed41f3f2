// SHA-256 of several pieces side by side in vector registers. A processor without instructions for
// SHA hashes one piece at 0.3 GB/s, and sixteen together at 1.7 (AVX-512) or 0.9 (AVX2).
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"

#include <cstddef>
#include <span>

namespace waggle {

inline constexpr std::size_t sha256_lanes_max = 16;

/// How many pieces are best hashed at once on this processor; 1: it is as fast one by one, because
/// it has instructions for SHA, or no wide registers.
[[nodiscard]] std::size_t sha256_lanes();

struct Sha256Lane {
  Midstate state;  ///< before the bytes, and then after them
  ByteView bytes;
};
/// The states are as after Sha256(state, ...).update(bytes) for each.
/// @pre at most sha256_lanes_max; all pieces of one length, a multiple of 64
/// @source FIPS 180-4 section 6.2.2
void sha256_side_by_side(std::span<Sha256Lane> lanes);

}  // namespace waggle
