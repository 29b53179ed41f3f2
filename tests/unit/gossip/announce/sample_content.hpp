// The cluster key and the numbered blobs that announcement tests share.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/siphash.hpp"
#include "base/digest.hpp"

#include <cstdint>
#include <string>

namespace waggle::gossip::test {

inline Digest digest_of(std::uint64_t number) {
  return sha256_of(as_bytes("blob " + std::to_string(number)));
}

inline IdKey cluster_key() { return IdKey::for_cluster("test"); }

}  // namespace waggle::gossip::test
