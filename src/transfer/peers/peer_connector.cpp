// PeerConnector: chooses which candidates become peers, opens the swarm on their sessions, and
// drops peers.
#include "transfer/peers/peer_connector.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace waggle::transfer {

PeerConnector::PeerConnector(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             CandidateSet& candidates, PeerSet& peers, ChunkAssembler& assembler,
                             MidstateList& list, OutputQueue& out)
    : node_(node),
      blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      assembler_(assembler),
      list_(list),
      out_(out) {}

void PeerConnector::fill(TimePoint now) {
  const std::size_t used = peers_.outgoing_count();
  if (used >= peers_.outgoing_max()) return;
  std::vector<NodeId> holders;
  std::vector<NodeId> wanters;
  for (const auto& [node, candidate] : candidates_.all()) {
    if (!is_eligible(now, node, candidate)) continue;
    if (candidates_.is_in_reach(node)) (candidate.holder ? holders : wanters).push_back(node);
  }
  if (holders.empty() && wanters.empty()) return;
  candidates_.rank(holders, wanters);
  // Half of each kind if possible: a full index must not herd all nodes to the first holder.
  const std::size_t room = peers_.outgoing_max() - used;
  const std::size_t holder_room =
      std::min(room - std::min(wanters.size(), room / 2),
               limits::swarm_holders_max - std::min(used, limits::swarm_holders_max - 1));
  holders.resize(std::min(holders.size(), holder_room));
  wanters.resize(std::min(wanters.size(), room - holders.size()));
  for (const NodeId& node : holders) connect(now, node);
  for (const NodeId& node : wanters) connect(now, node);
}

void PeerConnector::drop_silent(TimePoint now) {
  std::vector<NodeId> silent;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link != SwarmPeer::Link::ready && now - peer.since >= tuning().opening_timeout)
      silent.push_back(node);
  }
  for (const NodeId& node : silent) suspend(now, node);
}

const SwarmPeer* PeerConnector::on_open(TimePoint now, SessionId session, const NodeId& node,
                                        const OpenMessage& message) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr && !peers_.has_room_for_incoming()) {
    out_.send(session, RejectMessage{blob_.tag(), std::nullopt, RejectReason::overloaded});
    return nullptr;
  }
  if (peer == nullptr || !peer->speaks_on(session)) {
    const bool outgoing = peer != nullptr && peer->outgoing;
    drop(node, false);  // it has moved to another session
    peer = &peers_.add(now, node, outgoing, session);
  }
  candidates_.add(node, message.have.all);
  // The answer goes first: it must not depend on a size that was learned from the question.
  out_.send(session, StateMessage{blob_.tag(), blob_.size(), blob_.have_map()});
  return peer;
}

void PeerConnector::session_opened(TimePoint now, SessionId session, const NodeId& node) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer != nullptr && peer->link == SwarmPeer::Link::dialing) send_open(now, *peer, session);
}

void PeerConnector::session_closed(TimePoint now, SessionId session, const NodeId& node,
                                   bool needs_peers) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(node, false);
  if (candidates_.find(node) == nullptr) return;
  const auto other = out_.sessions().newest(node);
  if (other && *other != session && needs_peers) return connect(now, node);
  candidates_.retry_at(node, now + tuning().reconnect_after);
}

void PeerConnector::dial_failed(TimePoint now, const NodeId& node) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr || peer->link != SwarmPeer::Link::dialing) return;
  peers_.erase(node);
  candidates_.dial_failed(now, node);
  work_.want_peers();
  work_.claims_changed();
}

void PeerConnector::rejected(TimePoint now, const NodeId& node, RejectReason reason) {
  if (reason == RejectReason::overloaded) {
    candidates_.retry_at(node, now + tuning().overloaded_for);
  } else {
    candidates_.mark_dead_end(node);
  }
  drop(node, false);
}

void PeerConnector::closed(TimePoint now, SessionId session, const NodeId& node) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(node, false);
  // Nodes listen for segments that they may never read, and must not stay candidates after that.
  if (blob_.is_provisional()) return candidates_.remove(node);
  if (candidates_.find(node) != nullptr) candidates_.retry_at(node, now + tuning().suspended_for);
}

void PeerConnector::banned(TimePoint now, const NodeId& node) {
  const bool is_refused = candidates_.mark_banned(now, node);
  const SwarmPeer* peer = peers_.find(node);
  const bool can_serve = peer != nullptr && peer->link == SwarmPeer::Link::ready &&
                         (!peer->outgoing || peers_.has_room_for_incoming());
  if (can_serve && !is_refused) {
    peers_.mark_banned(node);
    stop_requesting(*peer);
  } else {
    drop(node, true);
  }
}

void PeerConnector::member_gone(const NodeId& node) {
  drop(node, false);
  candidates_.remove(node);
}

void PeerConnector::suspend(TimePoint now, const NodeId& node) {
  drop(node, true);
  candidates_.retry_at(node, now + tuning().suspended_for);
}

bool PeerConnector::is_eligible(TimePoint now, const NodeId& node,
                                const PeerCandidate& candidate) const {
  return candidate.retry_at <= now && !peers_.all().contains(node) &&
         !candidates_.is_excluded(now, node);
}

void PeerConnector::connect(TimePoint now, const NodeId& node) {
  const SwarmPeer& peer = peers_.add(now, node, true);
  if (const auto session = out_.sessions().newest(node)) return send_open(now, peer, *session);
  out_.emit(EnsureSession{node});
}

void PeerConnector::send_open(TimePoint now, const SwarmPeer& peer, SessionId session) {
  peers_.open_sent(now, peer.node, session);
  out_.send(session, OpenMessage{.tag = blob_.tag(),
                                 .digest = blob_.key().digest,
                                 .origin = blob_.key().origin,
                                 .size = blob_.size(),
                                 .have = blob_.have_map()});
}

void PeerConnector::drop(const NodeId& node, bool send_close) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr) return;
  if (send_close && peer->link != SwarmPeer::Link::dialing)
    out_.send(peer->session, CloseMessage{blob_.tag()});
  stop_requesting(*peer);
  peers_.erase(node);
}

void PeerConnector::stop_requesting(const SwarmPeer& peer) {
  if (peer.link != SwarmPeer::Link::dialing) {
    assembler_.drop_session(peer.session);
    list_.forget_parts(peer.session);
  }
  peers_.uncount(peer.node);
  work_.want_peers();
  work_.sources_changed();
}

}  // namespace waggle::transfer
