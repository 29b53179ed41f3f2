// Decides whether a blob is striped from scarce seeders, and whether this node is one of those that
// ask them.
#pragma once

#include "base/time.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace waggle::transfer {

/// With few holders and many wanters, the blocks rotate among the wanters. Each pulls its share
/// from a seeder and relays it to the others, so the seeders send the blob about once, in order.
class SeedingPolicy {
 public:
  SeedingPolicy(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                CandidateSet& candidates, const PeerSet& peers, const ChunkVerifier& verifier,
                const RelayTimer& timer);

  /// True if the blob is to be striped. Refreshes the relay order.
  [[nodiscard]] bool is_striped();
  [[nodiscard]] bool is_following() const { return candidates_.is_following(); }
  [[nodiscard]] const NodeStatus& own_status() const { return candidates_.board().own(); }
  /// How many nodes take shares. Hundreds of nodes do not all know each other, and a holder has no
  /// sessions for them all, so in a large cluster only the first few by id do.
  [[nodiscard]] std::size_t taker_count() const;
  [[nodiscard]] bool takes_for_other_zones() const {
    const CandidateSet::Group group = candidates_.own_group();
    return group.takers <= group.others;
  }
  /// This node's place in the rotation.
  [[nodiscard]] std::size_t rank() const { return candidates_.own_group().rank; }
  [[nodiscard]] bool uses_leases() const {
    return readers_.are_sparse() || candidates_.do_all_lease();
  }
  [[nodiscard]] bool do_all_lease() const { return candidates_.do_all_lease(); }
  [[nodiscard]] bool takes_share() {
    return is_striped() && (uses_leases() || rank() < taker_count());
  }
  /// False if a taker is of a release that divides by blocks only.
  [[nodiscard]] bool can_all_take_chunks() const;
  /// How long a share may stall before the next node in the rotation takes it.
  [[nodiscard]] Duration takeover_step(TimePoint now) const {
    return std::max(tuning().takeover_step, timer_.grace(now));
  }
  /// True if this node should not ask holders: it gets the takers' stripes, and turns to a holder
  /// only when none come. Who the takers are shows a moment after all nodes have begun.
  [[nodiscard]] bool spares_holders(TimePoint now);
  /// True if the holder is in another zone, and its blocks come by way of other nodes.
  [[nodiscard]] bool leaves_to_others(TimePoint now, const SwarmPeer& holder);
  /// The same for one chunk that is taken under a lease.
  [[nodiscard]] bool leaves_to_others(ChunkIndex chunk) const {
    return candidates_.is_taken_at_supplier(chunk) || candidates_.is_named_by_faster(chunk);
  }
  [[nodiscard]] std::uint64_t lease_scope() const { return candidates_.zones().holder_scope(); }
  /// True if no stripes come. The shares may belong to nodes that have finished, so nobody takes
  /// them.
  [[nodiscard]] bool is_quiet(TimePoint now);

 private:
  [[nodiscard]] const SwarmTuning::Seeding& tuning() const { return node_.tuning().seeding; }

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  CandidateSet& candidates_;
  const PeerSet& peers_;
  const ChunkVerifier& verifier_;
  const RelayTimer& timer_;

  std::optional<TimePoint> watching_since_;  ///< the first call of is_quiet()
};

}  // namespace waggle::transfer
