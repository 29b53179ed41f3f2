// PeerConnector: chooses which candidates become peers, opens the swarm on their sessions, and
// drops or replaces peers.
#include "transfer/peers/peer_connector.hpp"

#include "base/limits.hpp"
#include "transfer/claims/registrars.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

namespace waggle::transfer {

PeerConnector::PeerConnector(const LocalNode& node, const BlobState& blob, PendingWork& work,
                             CandidateSet& candidates, PeerSet& peers, FetchTable& fetches,
                             ChunkAssembler& assembler, MidstateList& list, SeedingPolicy& seeding,
                             BlockRequests& blocks, const PeerBans& bans, OutputQueue& out,
                             Prng& prng)
    : node_(node),
      blob_(blob),
      work_(work),
      candidates_(candidates),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      list_(list),
      seeding_(seeding),
      blocks_(blocks),
      bans_(bans),
      out_(out),
      prng_(prng),
      tuning_(node.tuning().peers),
      replace_at_(blob.began() + tuning_.replace_period) {}

void PeerConnector::fill(TimePoint now) {
  if (!work_.take_peers_wanted() || peers_.all().size() >= candidates_.all().size()) return;
  const bool spares_holders = seeding_.spares_holders(now);
  const std::size_t used = peers_.outgoing_count() + (spares_holders ? 1 : 0);  // one for later
  if (used >= limits::swarm_peers_out) return;
  std::vector<NodeId> holders;
  std::vector<NodeId> wanters;
  for (const auto& [node, candidate] : candidates_.all()) {
    if (!is_eligible(now, node, candidate) || (candidate.holder && spares_holders)) continue;
    (candidate.holder ? holders : wanters).push_back(node);
  }
  if (holders.empty() && wanters.empty()) return;
  prng_.shuffle(std::span(holders));
  prng_.shuffle(std::span(wanters));
  put_neighbours_first(wanters);
  // The index knows the holders' load. Holders that it did not name come last.
  std::stable_sort(holders.begin(), holders.end(), [&](const NodeId& a, const NodeId& b) {
    return candidates_.find(a)->index_rank < candidates_.find(b)->index_rank;
  });
  mix_zones(holders);
  mix_zones(wanters);
  // Half of each kind if possible: a full index must not herd all nodes to the first holder.
  const std::size_t room = limits::swarm_peers_out - used;
  const std::size_t holder_room = room - std::min(wanters.size(), room / 2);
  holders.resize(std::min(holders.size(), holder_room));
  wanters.resize(std::min(wanters.size(), room - holders.size()));
  for (const NodeId& node : holders) connect(now, node);
  for (const NodeId& node : wanters) connect(now, node);
}

void PeerConnector::replace_worst(TimePoint now) {
  std::vector<NodeId> silent;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link != SwarmPeer::Link::ready && now - peer.since >= tuning_.opening_timeout)
      silent.push_back(node);
  }
  for (const NodeId& node : silent) suspend(now, node);
  if (now < replace_at_) return;
  replace_at_ = now + tuning_.replace_period;
  if (peers_.outgoing_count() < limits::swarm_peers_out) return;
  const SwarmPeer* worst = nullptr;
  NodeId worst_node;
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.outgoing || !peer.rate.rate()) continue;
    if (peer.all && peers_.are_seeders_scarce()) continue;  // slow only because all draw on it
    if (worst != nullptr && *peer.rate.rate() >= *worst->rate.rate()) continue;
    worst = &peer;
    worst_node = node;
  }
  if (worst == nullptr || !peers_.is_slow(*worst)) return;
  const bool has_replacement = std::ranges::any_of(candidates_.all(), [&](const auto& entry) {
    return is_eligible(now, entry.first, entry.second);
  });
  if (has_replacement) suspend(now, worst_node);
}

SwarmPeer* PeerConnector::accept(TimePoint now, SessionId session, const NodeId& node) {
  if (SwarmPeer* known = peers_.on_session(session, node)) return known;
  const SwarmPeer* former = peers_.find(node);
  if (former == nullptr && !peers_.has_room_for_incoming()) {
    out_.send(session, RejectMessage{blob_.tag(), std::nullopt, RejectReason::overloaded});
    return nullptr;
  }
  const bool outgoing = former != nullptr && former->outgoing;
  drop(now, node, false);  // it has moved to another session
  SwarmPeer& peer = peers_.add(now, node, outgoing);
  peer.session = session;
  return &peer;
}

void PeerConnector::session_opened(TimePoint now, SessionId session, const NodeId& node) {
  SwarmPeer* peer = peers_.find(node);
  if (peer != nullptr && peer->link == SwarmPeer::Link::dialing) send_open(now, *peer, session);
}

void PeerConnector::session_closed(TimePoint now, SessionId session, const NodeId& node,
                                   bool is_candidate, bool needs_peers) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(now, node, false);
  if (!is_candidate) return;
  const auto other = out_.sessions().newest(node);
  if (other && *other != session && needs_peers) return connect(now, node);
  candidates_.retry_at(node, now + tuning_.reconnect_after);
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
    candidates_.retry_at(node, now + tuning_.overloaded_for);
  } else {
    candidates_.mark_dead_end(node);
  }
  drop(now, node, false);
}

void PeerConnector::closed(TimePoint now, SessionId session, const NodeId& node) {
  if (peers_.on_session(session, node) == nullptr) return;
  drop(now, node, false);
  if (PeerCandidate* candidate = candidates_.find(node))
    candidate->retry_at = now + tuning_.suspended_for;
}

void PeerConnector::banned(TimePoint now, const NodeId& node) {
  const bool is_refused = bans_.is_refused(now, node);
  SwarmPeer* peer = peers_.find(node);
  const bool can_serve = peer != nullptr && peer->link == SwarmPeer::Link::ready &&
                         (!peer->outgoing || peers_.has_room_for_incoming());
  if (can_serve && !is_refused) {
    peer->banned = true;
    peer->outgoing = false;
    stop_requesting(*peer);
  } else {
    drop(now, node, true);
  }
  candidates_.mark_banned(node, is_refused);
}

void PeerConnector::member_gone(TimePoint now, const NodeId& node) {
  drop(now, node, false);
  candidates_.remove(node);
}

void PeerConnector::suspend(TimePoint now, const NodeId& node) {
  drop(now, node, true);
  candidates_.retry_at(node, now + tuning_.suspended_for);
}

bool PeerConnector::is_eligible(TimePoint now, const NodeId& node,
                                const PeerCandidate& candidate) const {
  return !candidate.dead_end && candidate.retry_at <= now && !peers_.all().contains(node) &&
         !bans_.is_banned(now, node);
}

// Nodes that relay to each other should have sessions. Where not all nodes can have one, the swarms
// of different blobs should choose the same peers.
void PeerConnector::put_neighbours_first(std::vector<NodeId>& wanters) {
  if (node_.is_cluster_large()) {
    std::ranges::sort(wanters, {},
                      [&](const NodeId& node) { return peer_distance(node_.id(), node); });
    return;
  }
  if (!node_.config().relays) return;
  const auto neighbours = candidates_.refresh_row().neighbours();
  std::stable_partition(wanters.begin(), wanters.end(), [&](const NodeId& node) {
    return std::ranges::find(neighbours, node) != neighbours.end();
  });
}

// Most bytes stay in this node's zone, and no zone becomes an island.
void PeerConnector::mix_zones(std::vector<NodeId>& nodes) const {
  const ClusterView& view = node_.view();
  const std::uint64_t own = view.zone(node_.id());
  const auto far = std::stable_partition(
      nodes.begin(), nodes.end(), [&](const NodeId& node) { return view.zone(node) == own; });
  std::vector<NodeId> mixed;
  for (auto near = nodes.begin(), away = far; near != far || away != nodes.end();) {
    const bool is_far_turn = (mixed.size() + 1) % tuning_.other_zone_one_in == 0;
    mixed.push_back(near == far || (away != nodes.end() && is_far_turn) ? *away++ : *near++);
  }
  nodes = std::move(mixed);
}

void PeerConnector::connect(TimePoint now, const NodeId& node) {
  SwarmPeer& peer = peers_.add(now, node, true);
  if (const auto session = out_.sessions().newest(node)) return send_open(now, peer, *session);
  out_.emit(EnsureSession{node});
}

void PeerConnector::send_open(TimePoint now, SwarmPeer& peer, SessionId session) {
  peer.link = SwarmPeer::Link::opening;
  peer.session = session;
  peer.since = now;
  out_.send(session, OpenMessage{.tag = blob_.tag(),
                                 .digest = blob_.key().digest,
                                 .origin = blob_.key().origin,
                                 .size = blob_.size(),
                                 .have = blob_.have_map()});
}

void PeerConnector::drop(TimePoint now, const NodeId& node, bool send_close) {
  SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr) return;
  fetches_.window().forget(now, node);
  if (send_close && peer->link != SwarmPeer::Link::dialing)
    out_.send(peer->session, CloseMessage{blob_.tag()});
  stop_requesting(*peer);
  peers_.erase(node);
}

void PeerConnector::stop_requesting(SwarmPeer& peer) {
  if (peer.link != SwarmPeer::Link::dialing) {
    assembler_.drop_session(peer.session);
    blocks_.forget(peer.session);
    list_.forget_parts(peer.session);
  }
  peers_.uncount(peer);
  work_.want_peers();
  work_.sources_changed();
}

}  // namespace waggle::transfer
