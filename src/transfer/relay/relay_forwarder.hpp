// Sends stripes and attestations on to their next hops, from the buffer while a chunk comes and
// from the store afterwards.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_channel.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/head_attestation.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/relay/vouch_queue.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

class RelayForwarder {
 public:
  RelayForwarder(const BlobState& blob, const ReaderSet& readers, CandidateSet& candidates,
                 const PeerSet& peers, RelayTable& relays, ChunkVerifier& verifier,
                 MulticastChannel& multicast, RelayTopology& topology, HeadAttestation& head,
                 VouchQueue& vouches, OutputQueue& out);

  /// Sends what has arrived of a stripe down each of its branches, in whole frames. A frame of a
  /// wide stripe holds all the blocks that have come.
  void forward(TimePoint now, ChunkIndex chunk, std::size_t index, RelayedChunk& relayed);
  /// The announced stripe belongs to a chunk that is already here: it leaves whole, from the store.
  void forward_from_store(TimePoint now, const RelayMessage& message, bool has_entered);
  /// Starts a tree for a block that this node requested, if the other wanters need it too.
  void route_requested(SessionId session, ChunkIndex chunk, std::size_t index,
                       RelayedChunk& relayed);
  /// Forwards a relayed attestation. Returns the branches on which nobody could be reached.
  [[nodiscard]] std::vector<RelayBranch> pass_on(TimePoint now, const CrecMessage& message);
  /// Sends the head's attestation. Its signer also sends what is here of the first chunk to nodes
  /// that joined while the chunk was coming; once it is stored, retry_stored() does that.
  void forward_head(TimePoint now);
  /// A chunk that this node fetched is stored: its attestation follows the stripes.
  /// @param sent_verified_bytes  the bytes that have left are those that were verified
  void finish_own(TimePoint now, ChunkIndex chunk, RelayedChunk relayed, bool sent_verified_bytes);
  /// An arriving chunk is stored. Its successors have only a part if none could be reached while
  /// the stripes came, or if the chunk came another way first.
  void finish_relayed(TimePoint now, ChunkIndex chunk, RelayedChunk relayed,
                      bool sent_verified_bytes);
  /// Sends from the store what could not leave earlier, and what late joiners lack.
  void retry_stored(TimePoint now);
  /// Retries everything that has found no hop so far.
  void resume(TimePoint now);
  /// The same, only if a session that had no room has drained since the last call.
  void resume_if_drained(TimePoint now);
  /// Routes the unfinished stripes that start here to late joiners, and resumes. From a slow origin
  /// or a scarce seeder a chunk takes many seconds, and they need not wait until it is complete.
  void serve_joiners(TimePoint now);
  /// Gives the stripes of a hop that is gone or stalled to the next in line, from their beginning.
  /// @param closed_hop  set if the session ended, and empty if it only stalls
  void reroute(TimePoint now, SessionId session, std::optional<HopName> closed_hop);
  /// Reassigns a slow node's forwarding to the next in line. The node still gets its own copy.
  void bypass_slow_hop(TimePoint now, const NodeId& node);
  void reset() { head_.reset(); }

 private:
  /// True if the hop is a peer that has announced the chunk.
  [[nodiscard]] bool has_chunk(HopName hop, ChunkIndex chunk) const;
  /// The same among readers of slices. Elsewhere the test would cost more than it saves.
  [[nodiscard]] bool is_served(HopName hop, ChunkIndex chunk) const;
  void cover_late_joiners(TimePoint now);
  /// For one stored chunk.
  void retry(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);
  [[nodiscard]] std::uint32_t frame_bytes_max(std::uint32_t stripe_bytes) const;
  void send_frame(TimePoint now, SendBlock block);
  /// Sends the chunk's attestation down its own branches.
  void forward_crec(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);

  const BlobState& blob_;
  const ReaderSet& readers_;
  CandidateSet& candidates_;
  const PeerSet& peers_;
  RelayTable& relays_;
  ChunkVerifier& verifier_;
  MulticastChannel& multicast_;
  RelayTopology& topology_;
  HeadAttestation& head_;
  VouchQueue& vouches_;
  OutputQueue& out_;

  std::uint64_t drains_seen_ = 0;
};

}  // namespace waggle::transfer
