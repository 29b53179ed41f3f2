// Who keeps the books of a blob's claims, or of a registry host's permits.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/time.hpp"

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>
#include "base/prng.hpp"

namespace waggle::transfer {

inline constexpr std::size_t registrar_count = 3;

/// In rank order. Draining and alone, this node keeps its own book.
/// @param candidates  live members that do not drain, sorted
/// @param count  more than the trio: with those who would follow it
[[nodiscard]] inline std::vector<NodeId> registrar_trio(const IdKey& key, const NodeId& self,
                                                        std::span<const NodeId> candidates,
                                                        std::string_view domain, ByteView subject,
                                                        std::size_t count = registrar_count) {
  if (candidates.empty()) return {self};
  return hrw_top(key, candidates, domain, subject, count);
}

/// In a large cluster: the lower, the rather two nodes are peers. The same for both and for every
/// blob, so that twenty layers need the sessions of one.
[[nodiscard]] inline std::uint64_t peer_distance(const NodeId& one, const NodeId& other) {
  return mix_seed(one.prefix() ^ other.prefix());
}

}  // namespace waggle::transfer
