// Who keeps a blob for the cluster when all who hold it need room at one moment.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"

#include <cstddef>
#include <span>

namespace waggle::cache {

/// So many holders of a blob evict it last.
inline constexpr std::size_t keepers_max = 2;

/// True when `self`, which holds the blob, is one of its keepers: ranked by HRW among the live
/// holders, so that all agree without a word, also on an old index.
/// @param holders  live ones as the index has them, with `self` or without
/// Cost: a hash per holder, until two rank higher.
[[nodiscard]] bool is_keeper(const IdKey& key, const NodeId& self, std::span<const NodeId> holders,
                             const Digest& digest);

}  // namespace waggle::cache
