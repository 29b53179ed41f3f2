// The registrar's side of chunk leases: which node is fetching which chunk. Protocol:
// docs/internals/wire-claims.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/permits/lease_wire.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace waggle::transfer {

/// Soft state of all blobs. A lease is not released when its chunk is complete: until it expires it
/// covers the time in which the other nodes receive the chunk or hear of it.
class LeaseTable {
 public:
  static constexpr Duration lease_time = std::chrono::seconds(1);
  /// Beyond this, chunks are granted without a record, so they may be fetched twice.
  static constexpr std::size_t chunks_max = 65'536;

  /// Applies ask, renew or release, and returns the answer to an ask. Cost O(run x log size).
  [[nodiscard]] std::optional<LeaseMessage> handle(TimePoint now, const NodeId& from,
                                                   const LeaseMessage& message);
  /// Drops expired leases, at most once per lease_time.
  void sweep(TimePoint now);
  [[nodiscard]] std::size_t size() const { return leases_.size(); }

 private:
  using Key = std::pair<SwarmTag, std::uint32_t>;
  struct Lease {
    NodeId holder;
    TimePoint expires{};
  };
  [[nodiscard]] bool is_free_for(TimePoint now, const NodeId& node, const Key& key) const;
  void record(TimePoint now, const NodeId& node, const LeaseMessage& message);

  std::map<Key, Lease> leases_;
  TimePoint sweep_at_{};
};

}  // namespace waggle::transfer
