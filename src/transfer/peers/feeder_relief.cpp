// The mark is on the session, so the swarms of other blobs see it too.
#include "transfer/peers/feeder_relief.hpp"

#include <algorithm>

namespace waggle::transfer {

void FeederRelief::note_signer(TimePoint now, const NodePublicKey& signer) {
  if (const auto session = sessions_.newest(signer.node_id()))
    sessions_.find(*session)->feeds_until = now + timer_.beat();
}

bool FeederRelief::feeds(TimePoint now, const SwarmPeer& peer) const {
  const Session* session = sessions_.find(peer.session);
  return (peer.order == WaveOrder::later &&
          (!peer.all || candidates_.board().of(peer.node).is_slow)) ||
         (session != nullptr && now < session->feeds_until);
}

// The others of its relay wait for its stripes, so its uplink is the fullest.
bool FeederRelief::is_first_ahead(const SwarmPeer& peer, ChunkIndex chunk) const {
  const auto relays_ahead = [this](const SwarmPeer& other) {
    if (other.order != WaveOrder::earlier || other.all || other.is_spared || !other.counted)
      return false;
    const NodeStatus& status = candidates_.board().of(other.node);
    return status.place && status.place->ticket == 0 && !status.is_fetching;
  };
  if (!relays_ahead(peer)) return false;
  bool has_others = false;
  for (const auto& [node, other] : peers_.all()) {
    if (node == peer.node || !relays_ahead(other)) continue;
    if (other.has(chunk)) return false;
    has_others = true;
  }
  return has_others;
}

bool FeederRelief::spares(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const {
  if (is_first_ahead(peer, chunk))
    return now - progress_.last_from_peer() < std::max(timer_.beat() / 2, timer_.quiet_time());
  const bool is_sole = peers_.availability().count(chunk) == 1;
  // A segment's only source is its feeder, also before a signature has shown that.
  const bool is_feeder = feeds(now, peer) || (is_sole && blob_.is_provisional());
  if (!is_feeder || now - progress_.last_from_peer() >= timer_.quiet_time()) return false;
  // Nodes join each blob a little after its feeder. One of them asks for what all have missed.
  const auto turn = [&](const NodeId& node) {
    return std::pair(candidates_.zone_of(node) != candidates_.zone_of(peer.node),
                     request_turn(node, chunk));
  };
  return std::ranges::any_of(peers_.all(), [&](const auto& entry) {
    const SwarmPeer& other = entry.second;
    if (!other.is_in_reach || other.is_spared) return false;
    if (is_sole)
      return other.node != peer.node && !other.is_outside() &&
             candidates_.partial().wants(other.node, chunk) && turn(other.node) < turn(node_.id());
    return other.has(chunk) && !feeds(now, other) &&
           (candidates_.is_far(peer.node) || !candidates_.is_far(other.node));
  });
}

}  // namespace waggle::transfer
