// Keeps the request pipeline of each peer full, with whole chunks, seeder shares or gathered
// blocks.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_gatherer.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/chunk_selector.hpp"
#include "transfer/pull/seed_striper.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/midstate_list.hpp"

namespace waggle::transfer {

class PullScheduler {
 public:
  PullScheduler(const BlobState& blob, PendingWork& work, const ReaderSet& readers, PeerSet& peers,
                ChunkAssembler& assembler, const TransferProgress& progress, MidstateList& list,
                SeedingPolicy& seeding, RepairScheduler& repairs, SeedStriper& striper,
                BlockGatherer& gatherer, ChunkSelector& selector, OutputQueue& out, Prng& prng);

  /// Sends requests to the peers that were woken since the last call.
  void run(TimePoint now);

 private:
  void fill_pipeline(TimePoint now, const NodeId& node, SwarmPeer& peer);
  /// Returns true if the peer got more to do and may take still more.
  bool assign_work(TimePoint now, const NodeId& node, SwarmPeer& peer);

  const BlobState& blob_;
  PendingWork& work_;
  const ReaderSet& readers_;
  PeerSet& peers_;
  ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  MidstateList& list_;
  SeedingPolicy& seeding_;
  RepairScheduler& repairs_;
  SeedStriper& striper_;
  BlockGatherer& gatherer_;
  ChunkSelector& selector_;
  OutputQueue& out_;
  Prng& prng_;
};

}  // namespace waggle::transfer
