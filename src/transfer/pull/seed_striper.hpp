// Requests this node's share of the blocks from a scarce seeder, and the shares that other nodes
// fail to take (seeding_policy.hpp).
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_requests.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/leased_shares.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstddef>
#include <optional>
#include <utility>

namespace waggle::transfer {

class SeedStriper {
 public:
  SeedStriper(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
              const PeerSet& peers, ChunkAssembler& assembler, const TransferProgress& progress,
              const RelayTable& relays, const RelayTopology& topology, SeedingPolicy& seeding,
              BlockRequests& blocks, Leases& leases, PendingWork& work, Prng& prng);

  /// Requests the next block or chunk from the seeder. Returns false if none is due.
  bool request_share(TimePoint now, const SwarmPeer& seeder);
  /// Starts a large blob with one random block, while the other wanters are still unknown. If all
  /// nodes began with the same block, the seeder would send it to each. Returns true if it did.
  bool request_random_block(TimePoint now, const SwarmPeer& seeder);
  [[nodiscard]] bool has_requests(const SwarmPeer& peer) const {
    return blocks_.count(peer.session) > 0;
  }

 private:
  /// True if chunks that have not begun to arrive are divided whole.
  [[nodiscard]] bool takes_chunks(const SwarmPeer& seeder);
  /// @param chunks  from the first chunk that is still to come
  [[nodiscard]] bool is_too_far_ahead(std::size_t chunks) const;
  /// request_share() for a reader of ranges.
  bool request_leased(TimePoint now, const SwarmPeer& seeder);
  /// True if only holders have the chunk, and no node is known to be taking it.
  [[nodiscard]] bool is_untaken(TimePoint now, const SwarmPeer& seeder, ChunkIndex chunk) const;
  void cancel_whole_chunks(const SwarmPeer& seeder);
  /// How long nothing of the chunk has come while a reader waited for it or the own share was done.
  [[nodiscard]] Duration stalled_for(TimePoint now, ChunkIndex chunk) const;
  /// The first block of this node's share that nobody has yet. Failing that, a block that others
  /// should have taken; each node is next in line for different ones.
  [[nodiscard]] std::optional<std::pair<ChunkIndex, std::size_t>> next_block(
      TimePoint now, const SwarmPeer& seeder, bool by_chunks);
  [[nodiscard]] const SwarmTuning::Seeding& tuning() const { return node_.tuning().seeding; }

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const PeerSet& peers_;
  ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  const RelayTable& relays_;
  const RelayTopology& topology_;
  SeedingPolicy& seeding_;
  BlockRequests& blocks_;
  PendingWork& work_;
  Prng& prng_;
  LeasedShares leased_;

  std::optional<TimePoint> own_share_done_at_;  ///< no block of it has been open since
  std::optional<TimePoint> random_block_at_;
  bool is_fast_ = false;  ///< for good: each change of the division costs duplicates
};

}  // namespace waggle::transfer
