// The message for content that does not fit into the cache.
#pragma once

#include <cstdint>
#include <string>

namespace waggle::node {

class Inventory;

/// For the user, when `bytes` more do not fit into the quota or onto the disk.
[[nodiscard]] std::string room_problem(const Inventory& inventory, std::uint64_t bytes,
                                       std::uint64_t tree_bytes = 0);

}  // namespace waggle::node
