// The replicas of all known origins in id order: how messages name them, and the root hash over
// their states. Part of ReplicaSet.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/siphash.hpp"
#include "base/ids.hpp"
#include "gossip/announce/anti_entropy.hpp"
#include "gossip/announce/log_budget.hpp"
#include "gossip/replica/replica.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace waggle::gossip {

/// Lookups cost O(log origins). All logs share one memory budget.
class OriginTable {
 public:
  /// An origin: its id (`first`) and its replica (`second`). Valid until the origin is erased.
  using Entry = std::map<NodeId, Replica>::const_iterator;

  explicit OriginTable(const IdKey& key) : key_(key) {}

  /// Adds a live origin with an empty log. @pre `id` is not in the table
  Entry insert(const NodeId& id, const NodePublicKey& key, std::uint64_t incarnation,
               NodeSlot slot);
  /// @pre the origin does not count in the root
  void erase(Entry origin);
  /// Write access. Call update_root() after changing the log or the liveness.
  [[nodiscard]] Replica& edit(Entry origin);
  /// Replaces the log with an empty one.
  void reset_log(Replica& replica, std::uint64_t incarnation);
  void update_root(Entry origin);

  [[nodiscard]] Entry begin() const { return replicas_.begin(); }
  [[nodiscard]] Entry end() const { return replicas_.end(); }
  [[nodiscard]] std::size_t size() const { return replicas_.size(); }
  [[nodiscard]] Entry find(const NodeId& id) const { return replicas_.find(id); }
  /// end() if no origin matches, or if a short reference matches several.
  [[nodiscard]] Entry resolve(const NodeRef& ref) const;
  /// The first origin whose 4-byte id prefix is at least `prefix`.
  [[nodiscard]] Entry from_prefix(std::uint32_t prefix) const;
  /// The short reference, unless another known origin has the same prefix.
  [[nodiscard]] NodeRef ref_of(Entry origin) const;

  [[nodiscard]] static OriginState state_of(Entry origin);
  /// @pre the log has a record
  [[nodiscard]] LogState wire_state(Entry origin) const;
  /// States of the live origins that have records, ascending by id.
  [[nodiscard]] std::vector<OriginState> live_states() const;
  [[nodiscard]] const RootTable& roots() const { return roots_; }
  [[nodiscard]] const IdKey& key() const { return key_; }

  void check_invariants() const;

 private:
  [[nodiscard]] std::uint64_t root_hash_of(Entry origin) const;

  IdKey key_;
  LogBudget log_budget_;  // declared before the logs, which point to it
  std::map<NodeId, Replica> replicas_;
  RootTable roots_;
};

}  // namespace waggle::gossip
