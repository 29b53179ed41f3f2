// Decides whether the base of a delta may stay in a full cache. A base must be held while it is
// open, because its eviction would free no space. A core.
#pragma once

#include "base/tally.hpp"
#include "node/core/inventory.hpp"
#include "trees/tree_manifest.hpp"

namespace waggle::node {

/// Counts the blobs that one job is storing.
class BaseRoom {
 public:
  /// Of one blob, for as long as it is being stored.
  struct Use {
    Tally::Share bytes, bases;
  };

  /// @param inventory  must outlive the object
  explicit BaseRoom(const Inventory& inventory) : inventory_(inventory) {}

  /// False while the bases of running rebuilds have to make room first.
  [[nodiscard]] bool may_begin(const mirror::TreeBlob& blob) const {
    return bases_.count() == 0 || fits_with_base(blob);
  }
  /// True if its base is here, and there is room for the blob and its delta beside that.
  [[nodiscard]] bool may_use_base(const mirror::TreeBlob& blob) const {
    return blob.delta.size > 0 && inventory_.size_here(blob.base) &&
           (inventory_.holds().is_protected(blob.base) || fits_with_base(blob));
  }
  [[nodiscard]] Use begin(const mirror::TreeBlob& blob, bool uses_base) {
    return {begun_bytes_.take(blob.whole.size), bases_.take(uses_base ? 1 : 0)};
  }

 private:
  [[nodiscard]] bool fits_with_base(const mirror::TreeBlob& blob) const {
    return begun_bytes_.count() + 2 * blob.whole.size + blob.delta.size <= inventory_.room_bytes();
  }

  const Inventory& inventory_;
  Tally begun_bytes_, bases_;
};

}  // namespace waggle::node
