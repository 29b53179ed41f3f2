// Requests the stripes of arriving chunks that did not come, each chunk from one peer that has it.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_receiver.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/seeding_policy.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <cstdint>
#include <vector>

namespace waggle::transfer {

class RepairScheduler {
 public:
  RepairScheduler(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                  const CandidateSet& candidates, PeerSet& peers, RelayTable& relays,
                  MidstateList& list, const RelayTimer& timer, const ChunkSources& sources,
                  MulticastReceiver& multicast_receiver, SeedingPolicy& seeding,
                  const PeerBans& bans, OutputQueue& out, Prng& prng);

  /// Starts repairs for the chunks that are overdue, a few at a time.
  void schedule(TimePoint now);
  /// The same, only if no other node wants the blob: the chunk of the random first block, which
  /// nobody else will fill, is completed last.
  void schedule_if_alone(TimePoint now);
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
  /// Returns how many requests were sent.
  std::uint32_t send_requests(TimePoint now, SessionId session, ChunkIndex chunk,
                              const RelayedChunk& relayed, bool request_all_missing);

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  PeerSet& peers_;
  RelayTable& relays_;
  MidstateList& list_;
  const RelayTimer& timer_;
  const ChunkSources& sources_;
  MulticastReceiver& multicast_receiver_;
  SeedingPolicy& seeding_;
  const PeerBans& bans_;
  OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Repair& tuning_;
};

}  // namespace waggle::transfer
