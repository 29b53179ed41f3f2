// The units in which a chunk travels, where its bytes come from, and what proves it.
#pragma once

#include "base/crypto/sha256.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

#include <array>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// The unit of hashes, and of requests for whole chunks.
inline constexpr std::uint32_t block_bytes = static_cast<std::uint32_t>(limits::block_bytes);
/// The unit of offers.
inline constexpr std::uint32_t cell_bytes = static_cast<std::uint32_t>(limits::cell_bytes);

/// Sources of a chunk's bytes that are no session: pieces from any peers, and the origin.
inline constexpr SessionId piece_source{0};
inline constexpr SessionId fetch_source{UINT64_MAX};
/// The cluster's multicast group, as if it were one session. What is sent on it reaches all, and
/// the sender of what comes on it is not proven.
inline constexpr SessionId group_session{UINT64_MAX - 2};

/// What sha256 makes of a chunk: from midstate `begin`; the last chunk ends in the digest.
struct LinkProof {
  Midstate begin;
  Midstate end;  ///< unused when `is_last`
  bool is_last = false;
  bool operator==(const LinkProof&) const = default;
};

/// BLAKE3 of a block's bytes, or of the hashes of a chunk's blocks.
using ChunkHash = std::array<std::byte, 32>;

}  // namespace waggle::transfer
