// PeerSet: the peers of one swarm and the count of how many of them have each chunk.
#include "transfer/peers/peer_set.hpp"

#include "base/assert.hpp"
#include "base/median.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

const SwarmPeer& PeerSet::add(TimePoint now, const NodeId& node, bool outgoing, SessionId session) {
  SwarmPeer peer{.node = node,
                 .session = session,
                 .outgoing = outgoing,
                 .since = now,
                 .rate = RateMeter(node_.tuning().rates)};
  return peers_.emplace(node, std::move(peer)).first->second;
}

void PeerSet::open_sent(TimePoint now, const NodeId& node, SessionId session) {
  SwarmPeer& peer = peers_.at(node);
  peer.link = SwarmPeer::Link::opening;
  peer.session = session;
  peer.since = now;
}

void PeerSet::set_state(TimePoint now, const NodeId& node, std::optional<std::uint64_t> size,
                        const HaveMap& have) {
  uncount(node);
  SwarmPeer& peer = peers_.at(node);
  peer.link = SwarmPeer::Link::ready;
  peer.since = now;
  peer.size = size;
  peer.all = have.all;
  peer.have = have.chunks;
  peer.unprovable = {};  // it may have new proofs
  peer.banned = bans_.is_banned(now, node);
  const Session* session = out_.sessions().find(peer.session);
  peer.has_offers = session == nullptr || session->has_offers;
  has_old_peers_ = has_old_peers_ || !peer.has_offers;
}

void PeerSet::mark_banned(const NodeId& node) {
  SwarmPeer& peer = peers_.at(node);
  peer.banned = true;
  peer.outgoing = false;
}

void PeerSet::count(SwarmPeer& peer) {
  if (peer.counted || peer.banned || peer.link != SwarmPeer::Link::ready) return;
  if (!blob_.size() || peer.size != blob_.size()) return;
  const std::uint32_t chunks = blob_.layout().chunk_count();
  if (peer.have.size() != chunks) peer.have = Bitfield(chunks);
  if (peer.unprovable.size() != chunks) peer.unprovable = Bitfield(chunks);
  peer.counted = true;
  if (!peer.is_in_reach) return;
  if (peer.all) {
    availability_.add_complete();
  } else {
    availability_.add(peer.have);
  }
}

void PeerSet::uncount(const NodeId& node) {
  SwarmPeer& peer = peers_.at(node);
  if (!std::exchange(peer.counted, false) || !peer.is_in_reach) return;
  if (peer.all) {
    availability_.remove_complete();
  } else {
    availability_.remove(peer.have);
  }
}

void PeerSet::set_in_reach(const NodeId& node, bool is_in_reach) {
  SwarmPeer& peer = peers_.at(node);
  if (peer.is_in_reach == is_in_reach) return;
  const bool was_counted = peer.counted;
  uncount(node);
  peer.is_in_reach = is_in_reach;
  if (was_counted) count(peer);
  work_.wake_all_peers();
}

void PeerSet::recount() {
  availability_ = Availability(blob_.layout().chunk_count());
  for (auto& [node, peer] : peers_) {
    peer.unprovable = {};
    peer.counted = false;
    count(peer);
  }
}

bool PeerSet::add_chunk(const NodeId& node, ChunkIndex chunk) {
  SwarmPeer& peer = peers_.at(node);
  if (!peer.have.set(to_value(chunk))) return false;
  peer.unprovable.reset(to_value(chunk));
  if (peer.is_in_reach) availability_.add(chunk);
  return true;
}

void PeerSet::chunk_rejected(const NodeId& node, ChunkIndex chunk, RejectReason reason) {
  work_.wake_peer(node);
  SwarmPeer& peer = peers_.at(node);
  if (!peer.counted) return;
  if (peer.all || reason == RejectReason::no_proof) {
    peer.unprovable.set(to_value(chunk));
  } else if (peer.have.reset(to_value(chunk)) && peer.is_in_reach) {
    availability_.remove(chunk);
  }
}

void PeerSet::mark_unprovable(SessionId session, const NodeId& node, ChunkIndex chunk) {
  SwarmPeer* peer = find_in(peers_, node);
  if (peer != nullptr && peer->speaks_on(session) && peer->counted)
    peer->unprovable.set(to_value(chunk));
}

SwarmPeer* PeerSet::record_response(SessionId session, const NodeId& node) {
  SwarmPeer* peer = find_in(peers_, node);
  if (peer == nullptr || !peer->speaks_on(session)) return nullptr;
  peer->timeouts = 0;
  work_.wake_peer(node);
  return peer;
}

void PeerSet::delivered(TimePoint now, SessionId session, const NodeId& node, std::uint64_t bytes,
                        TimePoint since) {
  SwarmPeer* peer = record_response(session, node);
  if (peer == nullptr) return;
  peer->rate.add(bytes, now - std::max(since, peer->last_chunk));
  peer->last_chunk = now;
}

void PeerSet::mark_busy(const NodeId& node, TimePoint until) {
  peers_.at(node).busy_until = until;
  work_.wake_all_peers();
}

std::vector<SessionId> PeerSet::list_adopted() {
  std::vector<SessionId> waiting;
  for (auto& [node, peer] : peers_) {
    if (peer.counted && !peer.all) peer.unprovable = Bitfield(blob_.layout().chunk_count());
    if (std::exchange(peer.awaits_list, false)) waiting.push_back(peer.session);
  }
  return waiting;
}

void PeerSet::broadcast_state() {
  const StateMessage message{.tag = blob_.tag(), .size = blob_.size(), .have = blob_.have_map()};
  for (const auto& [node, peer] : peers_) {
    // Offers need both ends to know the size, which an unanswered OPEN may have lacked.
    if (peer.link != SwarmPeer::Link::dialing) out_.send(peer.session, message);
  }
}

void PeerSet::broadcast_close() {
  for (const SessionId session : sessions()) out_.send(session, CloseMessage{blob_.tag()});
}

const SwarmPeer* PeerSet::on_session(SessionId session, const NodeId& node) const {
  const SwarmPeer* peer = find(node);
  return peer != nullptr && peer->speaks_on(session) ? peer : nullptr;
}

std::vector<SessionId> PeerSet::sessions() const {
  std::vector<SessionId> sessions;
  for (const auto& [node, peer] : peers_) {
    if (peer.link != SwarmPeer::Link::dialing) sessions.push_back(peer.session);
  }
  return sessions;
}

std::size_t PeerSet::outgoing_count() const {
  return count_values(peers_, [](const SwarmPeer& peer) { return peer.outgoing; });
}

std::size_t PeerSet::ready_count() const {
  return count_values(peers_,
                      [](const SwarmPeer& peer) { return peer.link == SwarmPeer::Link::ready; });
}

bool PeerSet::any_has_chunks() const {
  return std::ranges::any_of(
      peers_, [](const auto& entry) { return entry.second.all || !entry.second.have.none(); });
}

bool PeerSet::is_slow(const SwarmPeer& peer) const {
  const auto own = peer.rate.rate();
  if (!own) return false;
  std::vector<double> rates;
  for (const auto& [node, other] : peers_) {
    if (const auto rate = other.rate.rate()) rates.push_back(*rate);
  }
  return *own < tuning().slow_share * median(std::move(rates));
}

void PeerSet::check_invariants() const {
  Availability recount(blob_.size() ? blob_.layout().chunk_count() : 0);
  for (const auto& [node, peer] : peers_) {
    if (!peer.counted || !peer.is_in_reach) continue;
    WAGGLE_ASSERT(peer.link == SwarmPeer::Link::ready && peer.size == blob_.size());
    if (peer.all) {
      recount.add_complete();
    } else {
      recount.add(peer.have);
    }
  }
  WAGGLE_ASSERT(peers_.size() - outgoing_count() <= limits::swarm_peers_in_max * breadth_);
  WAGGLE_ASSERT(peers_.size() <= limits::swarm_peers_in_max * breadth_ + outgoing_max());
  if (blob_.size()) WAGGLE_ASSERT(recount == availability_);
}

}  // namespace waggle::transfer
