// PeerTracker: applies what peers say they have.
#include "transfer/peers/peer_tracker.hpp"

#include "base/bitfield.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

PeerTracker::PeerTracker(const BlobState& blob, PendingWork& work, CandidateSet& candidates,
                         PeerSet& peers, FetchTable& fetches, ChunkAssembler& assembler,
                         TransferProgress& progress, const RelayTable& relays, RelayTimer& timer,
                         HaveBatcher& haves)
    : blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      timer_(timer),
      haves_(haves) {}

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

void PeerTracker::count(TimePoint now, const SwarmPeer& peer) {
  peers_.set_in_reach(peer.node, candidates_.is_in_reach(peer.node));
  peers_.count(peer.node);
  if (peer.counted && peer.is_in_reach && !peer.is_outside()) timer_.peer_counted(now, peer);
  work_.wake_peer(peer.node);
  work_.claims_changed();
}

void PeerTracker::on_have(TimePoint now, SessionId session, const NodeId& node,
                          std::span<const ChunkIndex> chunks) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || !peer->counted || peer->all) return;
  for (const ChunkIndex chunk : chunks) {
    if (!blob_.contains(chunk)) continue;
    const RelayedChunk* arriving = find_in(relays_.arriving(), chunk);
    if (arriving != nullptr ? arriving->is_gathered : !blob_.has(chunk)) work_.wake_peer(node);
    // A chunk that other peers had before this node joined is not on its way here.
    const bool is_fresh = !peers_.availability().is_spreading(chunk) || arriving != nullptr;
    if (!peers_.add_chunk(node, chunk) || !peer->is_in_reach || peer->is_outside()) continue;
    if (!candidates_.partial().contains(node)) fetches_.window().arrived(now, node, chunk);
    const bool is_for_this_node = !candidates_.has_holders() || candidates_.is_in_own_group(node);
    if (is_fresh && is_for_this_node && !blob_.has(chunk)) timer_.chunk_announced(now, chunk);
  }
  haves_.broadcast_due(now);
}

void PeerTracker::mark_laggards() {
  if (!candidates_.partial().has_slice_readers() || !blob_.size()) return;
  std::size_t fetched = 0;
  for (std::uint32_t i = 0; i < blob_.layout().chunk_count(); ++i) {
    if (blob_.have().test(i) || peers_.availability().is_spreading(ChunkIndex{i})) ++fetched;
  }
  for (const auto& [node, peer] : peers_.all())
    candidates_.set_behind(
        node, !candidates_.partial().contains(node) && peer.have.count() < fetched / 4);
}

void PeerTracker::assume_has(TimePoint now, const NodeId& node, ChunkIndex chunk) {
  if (const SwarmPeer* peer = peers_.find(node)) on_have(now, peer->session, node, {&chunk, 1});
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
