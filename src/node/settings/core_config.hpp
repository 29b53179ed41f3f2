// Translates the configuration into the settings of the cores. No I/O.
#pragma once

#include "config/config.hpp"
#include "config/join_hint.hpp"
#include "node/core/distributor.hpp"

#include <cstdint>
#include <vector>

namespace waggle::node {

/// The entries of cluster.join. @pre parse_config reported no error
[[nodiscard]] std::vector<JoinHint> join_hints(const Config& config);

/// The settings that follow from the configuration alone. The caller adds what depends on the
/// machine: keys, addresses, incarnation, seeds and hash lanes.
/// @param disk_total_bytes  size of the data directory's file system, for limits given in percent
/// @pre parse_config reported no error
[[nodiscard]] DistributorConfig core_config(const Config& config, std::uint64_t disk_total_bytes);

}  // namespace waggle::node
