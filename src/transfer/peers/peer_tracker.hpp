// Applies what peers say they have: OPEN, STATE and HAVE.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/have_batcher.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstdint>
#include <optional>
#include <span>

namespace waggle::transfer {

/// A peer's state may be the first news of the blob's size. The caller therefore takes the size
/// between replace_state() or on_state() and count().
class PeerTracker {
 public:
  PeerTracker(const BlobState& blob, PendingWork& work, CandidateSet& candidates, PeerSet& peers,
              FetchTable& fetches, ChunkAssembler& assembler, TransferProgress& progress,
              const RelayTable& relays, RelayTimer& timer, HaveBatcher& haves);

  /// Takes the state from an OPEN or a STATE. Leaves the peer ready and uncounted.
  void replace_state(TimePoint now, const SwarmPeer& peer, const std::optional<std::uint64_t>& size,
                     const HaveMap& have);
  /// Returns the peer, or nullptr if the swarm is not open on this session.
  [[nodiscard]] const SwarmPeer* on_state(TimePoint now, SessionId session, const NodeId& node,
                                          const StateMessage& message);
  /// Makes the chunks of the peer's new state available, and notes which are expected by relay.
  void count(TimePoint now, const SwarmPeer& peer);
  void on_have(TimePoint now, SessionId session, const NodeId& node,
               std::span<const ChunkIndex> chunks);
  /// Acts as if the node had sent a HAVE for the chunk, if it is a peer.
  void assume_has(TimePoint now, const NodeId& node, ChunkIndex chunk);

  /// Readers of slices fetch at once, and together faster than one link carries. Marks the wanters
  /// of the whole blob that have under a quarter of what there is; pushes would only queue for
  /// them.
  void mark_laggards();

 private:
  const BlobState& blob_;
  PendingWork& work_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  FetchTable& fetches_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
  const RelayTable& relays_;
  RelayTimer& timer_;
  HaveBatcher& haves_;
};

}  // namespace waggle::transfer
