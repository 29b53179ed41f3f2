// Identities that a test can name by number.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/random_source.hpp"

#include <cstdint>

namespace waggle::testing {

inline Identity identity_of(std::uint64_t seed) {
  SeededRandomSource random(seed);
  return Identity::generate(random);
}

}  // namespace waggle::testing
