// Requests the stripes of arriving chunks that did not come, each chunk from one peer that has it.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_receiver.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/midstate_list.hpp"

#include <vector>

namespace waggle::transfer {

class RepairScheduler {
 public:
  RepairScheduler(const LocalNode& node, PeerSet& peers, RelayTable& relays, MidstateList& list,
                  const RelayTimer& timer, const ChunkSources& sources,
                  MulticastReceiver& multicast_receiver, SeedingPolicy& seeding, OutputQueue& out,
                  Prng& prng);

  /// Starts repairs for the chunks that are overdue, a few at a time.
  void schedule(TimePoint now);
  /// Counts a block from the session. Returns false if the chunk's repair is not on that session.
  bool block_received(TimePoint now, SessionId session, RelayedChunk& relayed);
  /// Cancels the chunk's repair if its deadline has passed. Other peers are then asked first.
  void expire(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);

 private:
  [[nodiscard]] Duration timeout(const RelayedChunk& relayed) const;
  /// The best non-empty class of peers that can be asked: prompt ones, late ones, scarce seeders.
  [[nodiscard]] std::vector<const SwarmPeer*> find_sources(TimePoint now, ChunkIndex chunk);
  /// @param request_all_missing  else only the stripes that nobody will send unasked
  void start(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed, bool request_all_missing);
  [[nodiscard]] const SwarmTuning::Repair& tuning() const { return node_.tuning().repair; }

  const LocalNode& node_;
  PeerSet& peers_;
  RelayTable& relays_;
  MidstateList& list_;
  const RelayTimer& timer_;
  const ChunkSources& sources_;
  MulticastReceiver& multicast_receiver_;
  SeedingPolicy& seeding_;
  OutputQueue& out_;
  Prng& prng_;
};

}  // namespace waggle::transfer
