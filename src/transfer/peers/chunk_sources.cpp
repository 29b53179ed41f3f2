// ChunkSources: answers whether peers can supply a chunk, and whether a given peer may be asked for
// it.
#include "transfer/peers/chunk_sources.hpp"

#include <algorithm>

namespace waggle::transfer {

ChunkSources::ChunkSources(const CandidateSet& candidates, const PeerSet& peers,
                           const PeerCells& cells, const ChunkAssembler& assembler,
                           const TransferProgress& progress, const ArrivingChunks& arriving,
                           const BlameLedger& blame, const MidstateList& list,
                           const SwarmTuning::Sources& tuning)
    : candidates_(candidates),
      peers_(peers),
      cells_(cells),
      assembler_(assembler),
      progress_(progress),
      arriving_(arriving),
      blame_(blame),
      list_(list),
      tuning_(tuning) {}

bool ChunkSources::any_peer_has(TimePoint now, ChunkIndex chunk) const {
  if (blame_.has_suspects(chunk)) return false;
  return std::ranges::any_of(peers_.all(), [&](const auto& entry) {
    const SwarmPeer& peer = entry.second;
    // A peer that has just completed the blob was not among the holders that proved slow.
    const bool is_slow = are_holders_slow_ && candidates_.holders().contains(peer.node);
    return peer.has(chunk) && peer.is_in_reach && !cells_.is_mute(peer.node) &&
           (peer.all || !cells_.is_too_slow(peer.node)) &&
           (!peer.all || (list_.has_links() && !is_slow)) &&
           !peer.unprovable.test(to_value(chunk)) && !blame_.is_set_aside(now, entry.first);
  });
}

bool ChunkSources::will_come(TimePoint now, ChunkIndex chunk) const {
  if (is_expected_by_peers(chunk)) return true;
  // Its attestation shows that the fetcher has sent all of it, and its pieces are still coming.
  if (arriving_.is_flowing(now, chunk, tuning_.piece_gap_max) &&
      arriving_.pending_crec(chunk) != nullptr && arriving_.failures().empty())
    return true;
  // A peer that has just completed the blob is useless until its list is here.
  if (partial_wanters().has_slice_readers() && do_holders_serve(now)) return true;
  // A chunk that was wrong here, and that only one peer claims, may have been wrong everywhere.
  return any_peer_has(now, chunk) &&
         (!arriving_.failures().contains(chunk) || peers_.availability().count(chunk) > 1);
}

bool ChunkSources::may_request(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const {
  return peer.has(chunk) && !peer.unprovable.test(to_value(chunk)) && list_.can_check(peer) &&
         !blame_.is_set_aside(now, peer.node) && !blame_.is_suspect(chunk, peer.node) &&
         assembler_.find(peer.session, chunk) == nullptr;
}

bool ChunkSources::have_holders_failed(TimePoint now) const {
  return candidates_.has_holders() && (are_holders_slow_ || !may_holders_send(now));
}

bool ChunkSources::may_holders_send(TimePoint now) const {
  if (!candidates_.has_holders()) return false;
  const bool all_refuse = std::ranges::all_of(candidates_.holders(), [&](const NodeId& node) {
    return candidates_.is_excluded(now, node) || blame_.is_set_aside(now, node) ||
           (candidates_.find(node)->retry_at > now && peers_.find(node) == nullptr);
  });
  // In a crowd a holder may have no room for this node, whose pieces then come through others.
  const bool may_pieces_come = arriving_.has_piece_within(now, tuning_.holder_timeout) ||
                               (now - progress_.last_from_peer() < tuning_.holder_timeout &&
                                wanter_count() >= limits::swarm_peers_out);
  if (all_refuse && !may_pieces_come) return false;
  if (is_link_full_ || now - progress_.last_from_peer() < tuning_.holder_timeout) return true;
  const bool is_crowded = wanter_count() >= candidates_.holders().size();
  const int factor = is_crowded || is_link_busy_ ? tuning_.crowded_timeout_factor : 1;
  if (now - progress_.last_from_peer() < factor * tuning_.holder_timeout) return true;
  return list_.is_awaited(now) || does_holder_answer(now);
}

bool ChunkSources::does_holder_answer(TimePoint now) const {
  return !are_holders_slow_ && std::ranges::any_of(peers_.all(), [&](const auto& entry) {
    const SwarmPeer& peer = entry.second;
    return peer.all && peer.counted && peer.is_in_reach && list_.has_links() &&
           assembler_.has_answered_since(peer.session, now - tuning_.holder_timeout);
  });
}

}  // namespace waggle::transfer
