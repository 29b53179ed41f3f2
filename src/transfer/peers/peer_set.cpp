// PeerSet: the peers of one swarm and the count of how many of them have each chunk.
#include "transfer/peers/peer_set.hpp"

#include "base/assert.hpp"
#include "base/median.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

SwarmPeer& PeerSet::add(TimePoint now, const NodeId& node, bool outgoing) {
  return peers_
      .emplace(
          node,
          SwarmPeer{.outgoing = outgoing, .since = now, .rate = RateMeter(node_.tuning().rates)})
      .first->second;
}

void PeerSet::count(SwarmPeer& peer) {
  if (peer.counted || peer.banned || peer.link != SwarmPeer::Link::ready) return;
  if (!blob_.size() || peer.size != blob_.size()) return;
  const std::uint32_t chunks = blob_.layout().chunk_count();
  if (peer.have.size() != chunks) peer.have = Bitfield(chunks);
  if (peer.unprovable.size() != chunks) peer.unprovable = Bitfield(chunks);
  if (peer.all) {
    availability_.add_complete();
  } else {
    availability_.add(peer.have);
  }
  peer.counted = true;
}

void PeerSet::uncount(SwarmPeer& peer) {
  if (!peer.counted) return;
  if (peer.all) {
    availability_.remove_complete();
  } else {
    availability_.remove(peer.have);
  }
  peer.counted = false;
}

void PeerSet::recount() {
  availability_ = Availability(blob_.layout().chunk_count());
  for (auto& [node, peer] : peers_) {
    peer.unprovable = {};
    peer.counted = false;
    count(peer);
  }
}

bool PeerSet::add_chunk(SwarmPeer& peer, ChunkIndex chunk) {
  if (!peer.have.set(to_value(chunk))) return false;
  peer.unprovable.reset(to_value(chunk));
  availability_.add(chunk);
  return true;
}

void PeerSet::remove_chunk(SwarmPeer& peer, ChunkIndex chunk) {
  if (peer.all) {
    peer.unprovable.set(to_value(chunk));
  } else if (peer.have.reset(to_value(chunk))) {
    availability_.remove(chunk);
  }
}

void PeerSet::broadcast_state() {
  const StateMessage message{.tag = blob_.tag(), .size = blob_.size(), .have = blob_.have_map()};
  for (const auto& [node, peer] : peers_) {
    if (peer.link == SwarmPeer::Link::ready) out_.send(peer.session, message);
  }
}

SwarmPeer* PeerSet::on_session(SessionId session, const NodeId& node) {
  SwarmPeer* peer = find(node);
  const bool matches =
      peer != nullptr && peer->link != SwarmPeer::Link::dialing && peer->session == session;
  return matches ? peer : nullptr;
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

std::size_t PeerSet::partial_count() const {
  return count_values(peers_, [](const SwarmPeer& peer) { return peer.counted && !peer.all; });
}

bool PeerSet::any_has_chunks() const {
  return std::ranges::any_of(
      peers_, [](const auto& entry) { return entry.second.all || !entry.second.have.none(); });
}

bool PeerSet::are_seeders_scarce() const {
  return availability_.complete() > 0 &&
         partial_count() > tuning_.partial_per_scarce_seeder * availability_.complete();
}

bool PeerSet::is_slow(const SwarmPeer& peer) const {
  const auto own = peer.rate.rate();
  if (!own) return false;
  std::vector<double> rates;
  for (const auto& [node, other] : peers_) {
    if (const auto rate = other.rate.rate()) rates.push_back(*rate);
  }
  return *own < tuning_.slow_share * median(std::move(rates));
}

void PeerSet::check_invariants() const {
  Availability recount(blob_.size() ? blob_.layout().chunk_count() : 0);
  for (const auto& [node, peer] : peers_) {
    if (!peer.counted) continue;
    WAGGLE_ASSERT(peer.link == SwarmPeer::Link::ready && peer.size == blob_.size());
    if (peer.all) {
      recount.add_complete();
    } else {
      recount.add(peer.have);
    }
  }
  WAGGLE_ASSERT(peers_.size() - outgoing_count() <= limits::swarm_peers_in_max);
  WAGGLE_ASSERT(peers_.size() <= limits::swarm_peers_in_max + limits::swarm_peers_out);
  if (blob_.size()) WAGGLE_ASSERT(recount == availability_);
}

}  // namespace waggle::transfer
