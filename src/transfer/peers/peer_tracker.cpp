// PeerTracker: applies what peers say they have.
#include "transfer/peers/peer_tracker.hpp"

#include "base/bitfield.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

PeerTracker::PeerTracker(const LocalNode& node, const BlobState& blob, PendingWork& work,
                         CandidateSet& candidates, PeerSet& peers, FetchTable& fetches,
                         ChunkAssembler& assembler, TransferProgress& progress,
                         const RelayTable& relays, const ChunkVerifier& verifier, RelayTimer& timer,
                         HaveBatcher& haves, PeerConnector& connector, const PeerBans& bans,
                         OutputQueue& out)
    : node_(node),
      blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      verifier_(verifier),
      timer_(timer),
      haves_(haves),
      connector_(connector),
      bans_(bans),
      out_(out) {}

SwarmPeer* PeerTracker::on_open(TimePoint now, SessionId session, const NodeId& node,
                                const OpenMessage& message) {
  SwarmPeer* peer = connector_.accept(now, session, node);
  if (peer == nullptr) return nullptr;
  candidates_.add(node, message.have.all);
  // The answer goes first: it must not depend on a size that was learned from the question.
  out_.send(session, StateMessage{blob_.tag(), blob_.size(), blob_.have_map()});
  replace_state(now, node, *peer, message.size, message.have);
  return peer;
}

SwarmPeer* PeerTracker::on_state(TimePoint now, SessionId session, const NodeId& node,
                                 const StateMessage& message) {
  SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr) return nullptr;
  if (message.have.all && !peer->all) {
    progress_.peer_completed(now);
    peer->list_asked.reset();  // it may have lacked the list before
  }
  replace_state(now, node, *peer, message.size, message.have);
  return peer;
}

void PeerTracker::count(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  peers_.count(peer);
  const Bitfield& have = blob_.have();
  // The fetcher of a blob that has just begun to come sends these chunks to joiners unasked.
  if (peer.counted && !peer.all && peer.have.count() <= node_.tuning().peers.young_blob_chunks) {
    for (auto i = peer.have.find(true); i; i = peer.have.find(true, *i + 1)) {
      if (!have.test(*i)) timer_.chunk_announced(now, ChunkIndex{static_cast<std::uint32_t>(*i)});
    }
  }
  // A fetcher is complete before its last stripes have left. Requests would delay them for all.
  if (peer.counted && peer.all && verifier_.is_cold_pull() && timer_.are_stripes_flowing(now)) {
    for (auto i = have.find(false); i; i = have.find(false, *i + 1)) {
      const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
      if (!peers_.availability().is_spreading(chunk)) timer_.chunk_announced(now, chunk);
    }
  }
  work_.wake_peer(node);
  work_.claims_changed();
}

void PeerTracker::on_have(TimePoint now, SessionId session, const NodeId& node,
                          std::span<const ChunkIndex> chunks) {
  SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || !peer->counted || peer->all) return;
  for (const ChunkIndex chunk : chunks) {
    if (!blob_.contains(chunk)) continue;
    const RelayedChunk* arriving = find_in(relays_.arriving(), chunk);
    if (arriving != nullptr ? arriving->is_gathered : !blob_.has(chunk)) work_.wake_peer(node);
    // A chunk that other peers had before this node joined is not on its way here.
    const bool is_fresh = !peers_.availability().is_spreading(chunk) || arriving != nullptr;
    if (!peers_.add_chunk(*peer, chunk)) continue;
    fetches_.window().arrived(now, node, chunk);
    if (is_fresh && !blob_.has(chunk)) timer_.chunk_announced(now, chunk);
  }
  haves_.broadcast_due(now);
}

void PeerTracker::assume_has(TimePoint now, const NodeId& node, ChunkIndex chunk) {
  if (const SwarmPeer* peer = peers_.find(node)) on_have(now, peer->session, node, {&chunk, 1});
}

void PeerTracker::replace_state(TimePoint now, const NodeId& node, SwarmPeer& peer,
                                const std::optional<std::uint64_t>& size, const HaveMap& have) {
  peers_.uncount(peer);
  peer.link = SwarmPeer::Link::ready;
  peer.since = now;
  peer.size = size;
  peer.all = have.all;
  peer.have = have.chunks;
  peer.unprovable = {};  // it may have new proofs
  peer.banned = bans_.is_banned(now, node);
  if (have.all) candidates_.add(node, true);
  for (const ChunkIndex chunk : assembler_.downloads().chunks_of(peer.session)) {
    const bool still_has =
        have.all || (have.chunks.size() > to_value(chunk) && have.chunks.test(to_value(chunk)));
    if (!still_has && !assembler_.find(peer.session, chunk)->submitted)
      assembler_.drop(peer.session, chunk);
  }
}

}  // namespace waggle::transfer
