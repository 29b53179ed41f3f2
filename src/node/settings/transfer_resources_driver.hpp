// The threads and the memory of transfers: as configured, or from what the machine has.
#pragma once

#include "config/config.hpp"

#include <cstddef>
#include <cstdint>

namespace waggle::node {

/// transfer.threads, or its default.
[[nodiscard]] std::size_t transfer_workers(const Config::Transfer& transfer);
/// transfer.max_memory, or its default.
[[nodiscard]] std::uint64_t transfer_memory_bytes(const Config::Transfer& transfer);

}  // namespace waggle::node
