// Gathers a large chunk that a reader waits for from several peers at once, one block from each at
// a time.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/block_requests.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

/// In a large cluster a full uplink gives one connection a twentieth of its rate, so a large chunk
/// from one peer would take seconds.
class BlockGatherer {
 public:
  BlockGatherer(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                const CandidateSet& candidates, const PeerSet& peers, ChunkAssembler& assembler,
                RelayTable& relays, const RelayTimer& timer, const ChunkSources& sources,
                BlockRequests& blocks);

  /// Requests a block of an awaited chunk from the peer if gathering is called for. Returns true if
  /// the peer is not to be asked for whole chunks.
  bool gather(TimePoint now, const SwarmPeer& peer);

 private:
  /// Returns false if the awaited chunk has to be requested whole.
  bool request_block(TimePoint now, const SwarmPeer& peer);
  [[nodiscard]] const SwarmTuning::Pulls& tuning() const { return node_.tuning().pulls; }

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  ChunkAssembler& assembler_;
  RelayTable& relays_;
  const RelayTimer& timer_;
  const ChunkSources& sources_;
  BlockRequests& blocks_;
};

}  // namespace waggle::transfer
