// A midstate's eight chaining values as numbers, for what computes with them.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"

#include <cstddef>
#include <cstdint>

namespace waggle {

/// @pre word < 8, in both
[[nodiscard]] inline std::uint32_t word_of(const Midstate& state, std::size_t word) {
  return __builtin_bswap32(load_le<std::uint32_t>(ByteView(state.bytes).subspan(word * 4)));
}
inline void set_word(Midstate& state, std::size_t word, std::uint32_t value) {
  store_le(MutableByteView(state.bytes).subspan(word * 4), __builtin_bswap32(value));
}

}  // namespace waggle
