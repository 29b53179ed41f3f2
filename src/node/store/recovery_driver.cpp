// Turns the result of the store's scan into inputs of the distributor.
#include "node/store/recovery_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

RecoveryWork restore_catalog(TimePoint now, cache::Recovered recovered, Distributor& distributor,
                             const std::function<void(const std::vector<Digest>&)>& load_pins) {
  RecoveryWork work;
  Inventory& inventory = distributor.inventory();
  std::sort(recovered.blobs.begin(), recovered.blobs.end(),
            [](const auto& a, const auto& b) { return a.last_use < b.last_use; });
  // First, so that a good copy beside the damaged one replaces it.
  for (const Digest& digest : recovered.damaged) inventory.content_damaged(now, digest);
  TimePoint order{};
  for (const auto& blob : recovered.blobs) {
    inventory.content_found(now, blob.digest, blob.size, order += Duration{1}, blob.pinned,
                            blob.disk);
    if (!blob.size_is_proven && blob.digest.algorithm() == DigestAlgorithm::sha256)
      work.unproven.push_back({blob.digest, blob.size});
  }
  distributor.store_scanned(now);
  load_pins(recovered.pins);
  for (auto& partial : recovered.partials) {
    if (partial.held.all()) work.uncommitted.push_back({partial.digest, partial.origin});
    inventory.partial_found(partial.digest, partial.origin, partial.size, std::move(partial.held),
                            order += Duration{1}, partial.disk);
  }
  return work;
}

}  // namespace waggle::node
