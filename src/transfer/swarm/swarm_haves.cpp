// Whom a swarm tells of its chunks, and when.
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration have_batch = 10ms;
constexpr Duration relayed_have_batch = 200ms;  // everybody gets these anyway
// Of who fetches for a crowd: its uplink sets the pace, and others tell of the same chunks.
constexpr Duration fetched_have_batch = 1s;
constexpr std::size_t crowd_min = 8;
constexpr Duration veil_max = 2s;      // on a slow link a chunk takes a second
constexpr std::size_t first_told = 2;  // peers that hear of a fresh chunk at once

}  // namespace

// What was relayed everybody gets: it need not go to few at first, nor at once.
void Swarm::queue_have(TimePoint now, ChunkIndex chunk, bool is_fresh, bool is_everywhere) {
  (is_fresh ? fresh_haves_ : pending_haves_).push_back(chunk);
  const bool is_for_crowd = departing_.contains(chunk) && row_.size() >= crowd_min;
  const Duration relayed = is_for_crowd ? fetched_have_batch : relayed_have_batch;
  const TimePoint told_at = now + (is_everywhere && !have_.all() ? relayed : have_batch);
  haves_at_ = std::min(haves_at_.value_or(told_at), told_at);
}

// A chunk that only this node has is told to a few random peers first. They pass it on, so the
// uplink of whoever fetches from upstream is not what the whole swarm waits for.
void Swarm::flush_haves(TimePoint now) {
  haves_at_.reset();
  std::vector<ChunkIndex> chunks = std::exchange(pending_haves_, {});
  hold_queued(now, chunks);
  const std::vector<ChunkIndex> fresh = std::exchange(fresh_haves_, {});
  std::vector<NodeId> lacking;
  for (const auto& [node, peer] : peers_) {
    if (peer.link == SwarmPeer::Link::ready && !peer.all) lacking.push_back(node);
  }
  if (lacking.size() <= 2 * first_told) {
    chunks.insert(chunks.end(), fresh.begin(), fresh.end());
  } else {
    std::map<NodeId, std::vector<ChunkIndex>> told;
    for (const ChunkIndex chunk : fresh) {
      veiled_[chunk] = now + veil_max;
      for (std::size_t i = 0; i < first_told; ++i) {
        told[lacking[context_.prng.below(lacking.size())]].push_back(chunk);
      }
    }
    for (const auto& [node, some] : told) tell_haves(now, node, peers_.at(node), some);
  }
  for (auto& [node, peer] : peers_) tell_haves(now, node, peer, chunks);
}

void Swarm::tell_haves(TimePoint now, const NodeId& node, SwarmPeer& peer,
                       const std::vector<ChunkIndex>& chunks) {
  if (peer.link != SwarmPeer::Link::ready || peer.all) return;
  // Who fetched a chunk goes by how long it took to get here.
  const auto is_fetcher = [&](ChunkIndex chunk) {
    const auto own = crecs_.find(chunk);
    return may_relay() && own != crecs_.end() && own->second.crec.signer.node_id() == node;
  };
  HaveMessage message{.tag = tag_, .chunks = {}};
  for (const ChunkIndex chunk : chunks) {
    if (peer.has(chunk) && !is_fetcher(chunk)) continue;
    message.chunks.push_back(chunk);
    if (message.chunks.size() == have_chunks_max) {
      context_.send(peer.session, message);
      message.chunks.clear();
    }
  }
  if (!message.chunks.empty()) context_.send(peer.session, message);
  if (Session* session = context_.sessions.find(peer.session)) session->last_used = now;
}

// Two others have it, or those told did not take it: now everybody may know.
void Swarm::reveal_due(TimePoint now) {
  for (auto it = veiled_.begin(); it != veiled_.end();) {
    if (it->second <= now || availability_.count(it->first) >= first_told) {
      pending_haves_.push_back(it->first);
      if (!haves_at_) haves_at_ = now + have_batch;
      it = veiled_.erase(it);
    } else {
      ++it;
    }
  }
}

}  // namespace waggle::transfer
