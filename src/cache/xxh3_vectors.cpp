// Compiled once for each instruction set. It must use no inline function of C++, because the linker
// could give this copy to other callers.
#include "cache/xxh3_vectors.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

#ifdef __AVX512F__
#define WAGGLE_FOR_THIS_SET(name) name##_avx512f
#else
#define WAGGLE_FOR_THIS_SET(name) name##_avx2
#endif

std::uint64_t WAGGLE_FOR_THIS_SET(xxh3_hash)(const void* data, std::size_t size,
                                             std::uint64_t seed) {
  return XXH3_64bits_withSeed(data, size, seed);
}

void WAGGLE_FOR_THIS_SET(xxh3_update)(void* state, const void* data, std::size_t size) {
  XXH3_64bits_update(static_cast<XXH3_state_t*>(state), data, size);
}
