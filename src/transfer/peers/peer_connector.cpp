// PeerConnector: chooses which candidates become peers, opens the swarm on their sessions, and
// drops or replaces peers.
#include "transfer/peers/peer_connector.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace waggle::transfer {

PeerConnector::PeerConnector(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             CandidateSet& candidates, PeerSet& peers, FetchTable& fetches,
                             ChunkAssembler& assembler, MidstateList& list, BlockRequests& blocks,
                             OutputQueue& out)
    : node_(node),
      blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      list_(list),
      blocks_(blocks),
      out_(out),
      replace_at_(blob.began() + tuning().replace_period) {}

// One holder out of reach is kept, for probes and in case the zone's own fail.
void PeerConnector::apply_reach(TimePoint now) {
  if (!candidates_.take_reach_changed()) return;
  std::vector<NodeId> spare;
  for (const auto& [node, peer] : peers_.all()) {
    peers_.set_in_reach(node, candidates_.is_in_reach(node));
    if (!peer.is_in_reach && peer.outgoing && peer.all && !candidates_.find(node)->was_wanter)
      spare.push_back(node);
  }
  for (std::size_t i = 1; i < spare.size(); ++i) drop(now, spare[i], true);
}

void PeerConnector::connect_far_holder(TimePoint now) {
  if (!candidates_.has_unreached_holders()) return;
  const NodeId* best = nullptr;
  for (const auto& [node, candidate] : candidates_.all()) {
    if (!candidate.holder || candidates_.is_in_reach(node)) continue;
    if (peers_.all().contains(node)) return;
    if (is_eligible(now, node, candidate) &&
        (best == nullptr || candidate.index_rank < candidates_.find(*best)->index_rank))
      best = &node;
  }
  if (best != nullptr && peers_.outgoing_count() < peers_.outgoing_max()) connect(now, *best);
}

void PeerConnector::connect_predecessors(TimePoint now) {
  if (!candidates_.board().has_waves()) return;
  candidates_.refresh_row();
  const std::vector<NodeId>& nodes = candidates_.waves().predecessors();
  const auto is_spare = [&](const auto& entry) {
    const SwarmPeer& peer = entry.second;
    return peer.outgoing && (peer.is_spared || peer.order != WaveOrder::earlier) &&
           std::ranges::count(nodes, peer.node) == 0 &&
           assembler_.downloads().active_of(peer.session) == 0;
  };
  for (const NodeId& node : nodes) {
    if (!is_eligible(now, node, *candidates_.find(node)) || !candidates_.is_in_reach(node))
      continue;
    if (peers_.outgoing_count() >= peers_.outgoing_max()) {
      const auto spare = std::ranges::find_if(peers_.all(), is_spare);
      if (spare == peers_.all().end()) return;
      drop(now, NodeId(spare->first), true);
    }
    connect(now, node);
  }
}

void PeerConnector::fill(TimePoint now, bool spares_holders) {
  connect_predecessors(now);
  if (!spares_holders) connect_far_holder(now);
  const std::size_t used = peers_.outgoing_count() + (spares_holders ? 1 : 0);  // one for later
  if (used >= peers_.outgoing_max()) return;
  std::vector<NodeId> holders;
  std::vector<NodeId> wanters;
  for (const auto& [node, candidate] : candidates_.all()) {
    if (!is_eligible(now, node, candidate) || (candidate.holder && spares_holders)) continue;
    if (candidates_.is_in_reach(node)) (candidate.holder ? holders : wanters).push_back(node);
  }
  if (holders.empty() && wanters.empty()) return;
  candidates_.rank(holders, wanters);
  // Half of each kind if possible: a full index must not herd all nodes to the first holder.
  const std::size_t room = peers_.outgoing_max() - used;
  const std::size_t holder_room =
      std::min(room - std::min(wanters.size(), room / 2),
               limits::swarm_peers_out - std::min(used, limits::swarm_peers_out - 1));
  holders.resize(std::min(holders.size(), holder_room));
  wanters.resize(std::min(wanters.size(), room - holders.size()));
  for (const NodeId& node : holders) connect(now, node);
  for (const NodeId& node : wanters) connect(now, node);
}

void PeerConnector::replace_worst(TimePoint now) {
  std::vector<NodeId> silent;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link != SwarmPeer::Link::ready && now - peer.since >= tuning().opening_timeout)
      silent.push_back(node);
  }
  for (const NodeId& node : silent) suspend(now, node);
  if (now < replace_at_) return;
  replace_at_ = now + tuning().replace_period;
  if (peers_.outgoing_count() < peers_.outgoing_max()) return;
  const SwarmPeer* worst = nullptr;
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.outgoing || !peer.rate.rate()) continue;
    if (peer.all && peers_.are_seeders_scarce()) continue;  // slow only because all draw on it
    if (worst != nullptr && *peer.rate.rate() >= *worst->rate.rate()) continue;
    worst = &peer;
  }
  if (worst == nullptr || !peers_.is_slow(*worst)) return;
  const bool has_replacement = std::ranges::any_of(candidates_.all(), [&](const auto& entry) {
    return is_eligible(now, entry.first, entry.second) && candidates_.is_in_reach(entry.first);
  });
  const NodeId node = worst->node;  // outlives the peer
  if (has_replacement) suspend(now, node);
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
    drop(now, node, false);  // it has moved to another session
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
                                   bool is_candidate, bool needs_peers) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(now, node, false);
  if (!is_candidate) return;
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
  drop(now, node, false);
}

void PeerConnector::closed(TimePoint now, SessionId session, const NodeId& node) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(now, node, false);
  // Nodes listen for segments that they may never read, and must not stay hops after that.
  if (blob_.is_provisional()) return candidates_.remove(node);
  // Followers change their peers as the chain forms.
  const bool is_in_chain = candidates_.order_of(node) != WaveOrder::same;
  if (candidates_.find(node) != nullptr)
    candidates_.retry_at(
        node, now + (is_in_chain ? tuning().reconnect_after / 10 : tuning().suspended_for));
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
    drop(now, node, true);
  }
}

void PeerConnector::member_gone(TimePoint now, const NodeId& node) {
  drop(now, node, false);
  candidates_.remove(node);
}

void PeerConnector::suspend(TimePoint now, const NodeId& node) {
  drop(now, node, true);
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

void PeerConnector::drop(TimePoint now, const NodeId& node, bool send_close) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr) return;
  fetches_.window().forget(now, node);
  if (send_close && peer->link != SwarmPeer::Link::dialing)
    out_.send(peer->session, CloseMessage{blob_.tag()});
  stop_requesting(*peer);
  peers_.erase(node);
}

void PeerConnector::stop_requesting(const SwarmPeer& peer) {
  if (peer.link != SwarmPeer::Link::dialing) {
    assembler_.drop_session(peer.session);
    blocks_.forget(peer.session);
    list_.forget_parts(peer.session);
  }
  peers_.uncount(peer.node);
  work_.want_peers();
  work_.sources_changed();
}

}  // namespace waggle::transfer
