// PeerTracker: applies what peers say they have.
#include "transfer/peers/peer_tracker.hpp"

#include "base/bitfield.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

PeerTracker::PeerTracker(const BlobState& blob, PendingWork& work, CandidateSet& candidates,
                         PeerSet& peers, ChunkAssembler& assembler, TransferProgress& progress)
    : blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      assembler_(assembler),
      progress_(progress) {}

const SwarmPeer* PeerTracker::on_state(TimePoint now, SessionId session, const NodeId& node,
                                       const StateMessage& message) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr) return nullptr;
  if (message.have.all && !peer->all) {
    progress_.peer_completed(now);
    peers_.allow_list_request(node);  // it may have lacked the list before
  }
  replace_state(now, *peer, message.size, message.have);
  return peer;
}

void PeerTracker::count(const SwarmPeer& peer) {
  peers_.set_in_reach(peer.node, candidates_.is_in_reach(peer.node));
  peers_.count(peer.node);
  work_.wake_peer(peer.node);
  work_.claims_changed();
}

void PeerTracker::on_have(SessionId session, const NodeId& node,
                          std::span<const ChunkIndex> chunks) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || !peer->counted || peer->all) return;
  for (const ChunkIndex chunk : chunks) {
    if (blob_.contains(chunk) && peers_.add_chunk(node, chunk) && !blob_.has(chunk))
      work_.wake_peer(node);
  }
}

void PeerTracker::replace_state(TimePoint now, const SwarmPeer& peer,
                                const std::optional<std::uint64_t>& size, const HaveMap& have) {
  peers_.set_state(now, peer.node, size, have);
  if (have.all) return candidates_.add(peer.node, true);
  assembler_.drop_if(peer.session, [&](ChunkIndex chunk, const Download&) {
    return to_value(chunk) >= have.chunks.size() || !have.chunks.test(to_value(chunk));
  });
}

}  // namespace waggle::transfer
