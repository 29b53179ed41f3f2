// The host permits that one swarm has asked for, and the reports on their use.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/swarm/blob_state.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

class RequestPermits {
 public:
  RequestPermits(const BlobState& blob, Claims& claims) : blob_(blob), claims_(claims) {}

  /// Asks for more permits or gives some back, until there are `count`.
  void resize(TimePoint now, std::size_t count) {
    for (; spare_.size() > count; spare_.pop_back()) claims_.end_permit(now, spare_.back());
    while (spare_.size() < count) {
      spare_.push_back({blob_.tag(), ExtentIndex{next_number_++}});
      claims_.ask_permit(now, blob_.server(), spare_.back());
    }
  }
  [[nodiscard]] bool empty() const { return spare_.empty(); }
  /// One of them that is granted.
  [[nodiscard]] std::optional<PermitId> granted() const {
    const auto found = std::ranges::find_if(
        spare_, [this](const PermitId& permit) { return claims_.holds_permit(permit); });
    return found == spare_.end() ? std::nullopt : std::optional(*found);
  }
  /// A request uses the permit, and ends it.
  void take(const PermitId& permit) { std::erase(spare_, permit); }
  /// A request that uses the permit has received `bytes`.
  void report(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
    claims_.permit_progress(now, permit, bytes);
  }
  void end(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
    claims_.end_permit(now, permit, bytes);
  }

 private:
  const BlobState& blob_;
  Claims& claims_;
  std::vector<PermitId> spare_;
  std::uint16_t next_number_ = 0;  ///< wraps around within what the wire allows for an extent
};

}  // namespace waggle::transfer
