// The two random sources.
#include "base/crypto/random_source.hpp"

#include <sodium.h>

#include <array>

namespace waggle {

std::uint64_t RandomSource::next_number() {
  std::array<std::byte, 8> bytes{};
  fill(bytes);
  return load_le<std::uint64_t>(bytes);
}

void SystemRandomSource::fill(MutableByteView out) { randombytes_buf(out.data(), out.size()); }

void SeededRandomSource::fill(MutableByteView out) {
  for (auto& byte : out) byte = static_cast<std::byte>(prng_.next() & 0xffU);
}

}  // namespace waggle
