// Keeps the request pipeline of each peer full, with whole chunks, seeder shares or gathered
// blocks.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_gatherer.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/chunk_selector.hpp"
#include "transfer/pull/seed_striper.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/midstate_list.hpp"

namespace waggle::transfer {

class PullScheduler {
 public:
  PullScheduler(PendingWork& work, const PeerSet& peers, ChunkAssembler& assembler,
                const TransferProgress& progress, MidstateList& list, SeedingPolicy& seeding,
                RepairScheduler& repairs, SeedStriper& striper, BlockGatherer& gatherer,
                ChunkSelector& selector, ZoneBorder& border);

  /// Sends requests to the peers that were woken since the last call.
  /// @param has_readers  if false, only the chunks that are under way are completed
  void run(TimePoint now, bool has_readers);

 private:
  void start_download(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk);
  /// See ZoneProbe. Returns true if a chunk was assigned.
  bool probe(TimePoint now, const SwarmPeer& peer);
  /// Returns true if the peer got more to do and may take still more.
  bool assign_work(TimePoint now, const SwarmPeer& peer);
  /// True if the open requests fill this node's link. Only a slow node, or one among readers of
  /// slices, has so many.
  [[nodiscard]] bool is_saturated() const;

  PendingWork& work_;
  const PeerSet& peers_;
  ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  MidstateList& list_;
  SeedingPolicy& seeding_;
  RepairScheduler& repairs_;
  SeedStriper& striper_;
  BlockGatherer& gatherer_;
  ChunkSelector& selector_;
  ZoneBorder& border_;
};

}  // namespace waggle::transfer
