// The chunks that this node takes from a scarce holder on behalf of other readers of ranges.
#pragma once

#include "transfer/permits/leases.hpp"
#include "transfer/swarm/blob_state.hpp"

#include <map>

namespace waggle::transfer {

/// Ranges change too often for the nodes to agree on a rotation, so the chunk's lease decides, as
/// it does at the origin.
class LeasedShares {
 public:
  LeasedShares(const BlobState& blob, Leases& leases) : blob_(blob), leases_(leases) {}

  /// See Leases::Blob::scope.
  void set_scope(std::uint64_t scope) { scope_ = scope; }
  [[nodiscard]] bool contains(ChunkIndex chunk) const { return renewed_.contains(to_value(chunk)); }
  [[nodiscard]] bool is_denied(ChunkIndex chunk) const {
    return leases_.is_denied(leased().scoped_tag(), to_value(chunk));
  }

  /// Returns false while the answer is pending, or if the first chunk is denied.
  bool acquire(TimePoint now, ChunkRun run) {
    const auto granted = leases_.acquire(now, leased(), run, true);
    if (!granted) return false;
    for (std::uint32_t chunk = granted->first; chunk < granted->end; ++chunk) renewed_[chunk] = now;
    return true;
  }

  /// Forgets the chunks that are no longer `is_needed` or whose lease has expired, and renews the
  /// other leases when due.
  void renew(TimePoint now, const auto& is_needed) {
    std::erase_if(renewed_, [&](const auto& entry) {
      return !is_needed(ChunkIndex{entry.first}) || now - entry.second >= LeaseTable::lease_time;
    });
    for (auto& [chunk, renewed] : renewed_) {
      if (now - renewed < Leases::renew_period) continue;
      renewed = now;
      leases_.renew(now, leased(), {chunk, chunk + 1});
    }
  }

 private:
  [[nodiscard]] Leases::Blob leased() const { return {blob_.tag(), blob_.key().digest, scope_}; }

  const BlobState& blob_;
  Leases& leases_;
  std::uint64_t scope_ = 0;
  std::map<std::uint32_t, TimePoint> renewed_;
};

}  // namespace waggle::transfer
