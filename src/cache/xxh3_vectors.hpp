// XXH3 for x86-64's wide vectors, which is three times as fast. Few builds of the library have it.
#pragma once

#include <cstddef>
#include <cstdint>

extern "C" {
/// XXH3_64bits_withSeed() and XXH3_64bits_update(). The processor must have the instructions.
std::uint64_t xxh3_hash_avx2(const void* data, std::size_t size, std::uint64_t seed);
std::uint64_t xxh3_hash_avx512f(const void* data, std::size_t size, std::uint64_t seed);
void xxh3_update_avx2(void* state, const void* data, std::size_t size);
void xxh3_update_avx512f(void* state, const void* data, std::size_t size);
}
