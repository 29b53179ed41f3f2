// Hashes a stream and notes its midstate every 64 KiB. With those notes, another node hashes the
// same bytes side by side.
#pragma once

#include "base/crypto/sha256.hpp"

#include <span>
#include <vector>

namespace waggle {

inline constexpr std::size_t sha256_step_bytes = 65536;

/// Does what hash.update(bytes) does.
/// @param hints  the expected result, or empty. Wrong ones only cost time
/// @return the state at each multiple of sha256_step_bytes that the stream's length reaches
[[nodiscard]] std::vector<Midstate> sha256_in_steps(Sha256& hash, ByteView bytes,
                                                    std::span<const Midstate> hints);

}  // namespace waggle
