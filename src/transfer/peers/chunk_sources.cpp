// ChunkSources: answers whether peers can supply a chunk, and whether a given peer may be asked for
// it.
#include "transfer/peers/chunk_sources.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::transfer {

ChunkSources::ChunkSources(const BlobState& blob, const ReaderSet& readers,
                           const CandidateSet& candidates, const PeerSet& peers,
                           const ChunkAssembler& assembler, const TransferProgress& progress,
                           const RelayTable& relays, const BlameLedger& blame,
                           const MidstateList& list, const MulticastChannel& multicast,
                           const RelayTimer& timer, const MulticastGroup& group,
                           const PeerBans& bans, const SwarmTuning::Sources& tuning)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      blame_(blame),
      list_(list),
      multicast_(multicast),
      timer_(timer),
      group_(group),
      bans_(bans),
      tuning_(tuning) {}

bool ChunkSources::any_peer_has(TimePoint now, ChunkIndex chunk) const {
  if (blame_.has_suspects(chunk)) return false;
  return std::ranges::any_of(peers_.all(), [&](const auto& entry) {
    const SwarmPeer& peer = entry.second;
    return peer.has(chunk) && (!peer.all || list_.has_links()) &&
           !peer.unprovable.test(to_value(chunk)) && !blame_.is_set_aside(now, entry.first);
  });
}

bool ChunkSources::will_come(TimePoint now, ChunkIndex chunk) const {
  // Its attestation shows that the fetcher has sent all of it, and its stripes are still coming.
  if (relays_.is_flowing(now, chunk, tuning_.stripe_gap_max) &&
      relays_.pending_crec(chunk) != nullptr && relays_.failures().empty())
    return true;
  // A chunk that was wrong here, and that only one peer claims, may have been wrong everywhere.
  return any_peer_has(now, chunk) &&
         (!relays_.failures().contains(chunk) || peers_.availability().count(chunk) > 1);
}

bool ChunkSources::may_request(TimePoint now, const NodeId& node, const SwarmPeer& peer,
                               ChunkIndex chunk) const {
  if (blob_.trusts_only_own_fetches() || !peer.has(chunk) || peer.unprovable.test(to_value(chunk)))
    return false;
  if (!list_.has_links() && (peer.all || blob_.is_recovering())) return false;
  if (blame_.is_set_aside(now, node) || timer_.expects_stripes(now, chunk)) return false;
  if (group_.is_uplink_full(now, node)) {
    // Other peers have the chunk, or will have it in a moment.
    if (timer_.was_announced_within(now, chunk, tuning_.spare_multicaster_for) ||
        peers_.availability().count(chunk) > 1)
      return false;
  }
  if (multicast_.is_sending(now) && !readers_.awaits(chunk)) return false;
  return !blame_.is_suspect(chunk, node) && assembler_.find(peer.session, chunk) == nullptr;
}

bool ChunkSources::have_holders_failed(TimePoint now) const {
  if (!candidates_.has_holders()) return false;
  const bool all_refuse = std::ranges::all_of(candidates_.holders(), [&](const NodeId& node) {
    const PeerCandidate& candidate = *candidates_.find(node);
    return candidate.dead_end || blame_.is_set_aside(now, node) ||
           (candidate.retry_at > now && peers_.find(node) == nullptr) || bans_.is_banned(now, node);
  });
  // While stripes come, a holder that has no room for this node yet has not failed.
  if (all_refuse && !timer_.saw_stripe_within(now, tuning_.holder_timeout)) return true;
  const bool is_crowded = candidates_.wanters_outnumber_holders(peers_.availability().complete());
  const int factor = is_crowded ? tuning_.crowded_timeout_factor : 1;
  if (now - progress_.last_from_peer() < factor * tuning_.holder_timeout) return false;
  // A holder may have to hash the blob before it can send the list.
  const Duration hashing =
      std::chrono::milliseconds(blob_.size().value_or(0) / tuning_.list_bytes_per_ms);
  const Duration list_timeout =
      std::min(tuning_.list_timeout_max, tuning_.holder_timeout + hashing);
  return std::ranges::none_of(peers_.all(), [&](const auto& entry) {
    return entry.second.list_asked && !list_.current() &&
           now - *entry.second.list_asked < list_timeout;
  });
}

}  // namespace waggle::transfer
