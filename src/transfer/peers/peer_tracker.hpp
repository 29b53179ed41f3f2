// Applies what peers say they have: OPEN, STATE and HAVE.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/have_batcher.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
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
              ChunkAssembler& assembler, TransferProgress& progress);

  /// Takes the state from an OPEN or a STATE. Leaves the peer ready and uncounted.
  void replace_state(TimePoint now, const SwarmPeer& peer, const std::optional<std::uint64_t>& size,
                     const HaveMap& have);
  /// Returns the peer, or nullptr if the swarm is not open on this session.
  [[nodiscard]] const SwarmPeer* on_state(TimePoint now, SessionId session, const NodeId& node,
                                          const StateMessage& message);
  /// Makes the chunks of the peer's new state available.
  void count(const SwarmPeer& peer);
  void on_have(SessionId session, const NodeId& node, std::span<const ChunkIndex> chunks);

 private:
  const BlobState& blob_;
  PendingWork& work_;
  CandidateSet& candidates_;
  PeerSet& peers_;
  ChunkAssembler& assembler_;
  TransferProgress& progress_;
};

}  // namespace waggle::transfer
