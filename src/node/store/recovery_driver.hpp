// Enters what the store held at start-up into the core's catalog.
#pragma once

#include "base/time.hpp"
#include "cache/io/store_driver.hpp"
#include "node/core/distributor.hpp"
#include "node/store/verify_driver.hpp"

#include <functional>
#include <vector>

namespace waggle::node {

/// Work that the previous process left undone.
struct RecoveryWork {
  /// SHA-256 blobs without a sidecar that proves their size; they have to be verified.
  std::vector<VerifyDriver::Blob> unproven;
  /// Downloads that hold every chunk but were not committed; opening them commits them.
  std::vector<transfer::SwarmKey> uncommitted;
};

/// The core's clock starts at zero, so times of last use cannot be kept. Their order is: the copies
/// get times 1 ns apart, complete blobs from the least recently used on, then partial downloads.
/// @param load_pins  called with the pinned digests once the complete blobs are in the catalog
[[nodiscard]] RecoveryWork restore_catalog(
    TimePoint now, cache::Recovered recovered, Distributor& distributor,
    const std::function<void(const std::vector<Digest>&)>& load_pins);

}  // namespace waggle::node
