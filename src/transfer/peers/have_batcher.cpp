// HaveBatcher: decides which peers are told of this node's new chunks, and when.
#include "transfer/peers/have_batcher.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::transfer {

HaveBatcher::HaveBatcher(const BlobState& blob, PeerSet& peers, const RelayTable& relays,
                         const ChunkVerifier& verifier, OutputQueue& out, Prng& prng,
                         const SwarmTuning::Haves& tuning)
    : blob_(blob),
      peers_(peers),
      relays_(relays),
      verifier_(verifier),
      out_(out),
      prng_(prng),
      tuning_(tuning) {}

ChunkSpread HaveBatcher::spread_of(ChunkIndex chunk, ChunkSource source) const {
  if (const RelayedChunk* arriving = find_in(relays_.arriving(), chunk)) {
    // Other nodes lack the same blocks as this one did.
    return arriving->is_repaired() ? ChunkSpread::partial : ChunkSpread::everywhere;
  }
  if (relays_.departing().contains(chunk)) return ChunkSpread::everywhere;
  return source == ChunkSource::upstream ? ChunkSpread::only_here : ChunkSpread::partial;
}

void HaveBatcher::queue(TimePoint now, ChunkIndex chunk, ChunkSpread spread, Duration beat) {
  // Offers show who has what. These notices only serve the rare chunks that are requested whole.
  if (blob_.may_offer()) {
    pending_.push_back(chunk);
    flush_at_ = blob_.have().all() ? now : flush_at_.value_or(now + tuning_.beside_offers);
    return;
  }
  (spread == ChunkSpread::only_here ? exclusive_ : pending_).push_back(chunk);
  const bool is_batch_full = pending_.size() * blob_.layout().chunk_bytes() >= tuning_.batch_bytes;
  const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  if (relayed == nullptr) relayed = find_in(relays_.departing(), chunk);
  const bool is_everywhere = spread == ChunkSpread::everywhere && !is_hurried_;
  const bool is_wide = is_everywhere && relayed != nullptr && relayed->is_wide();
  has_wide_ = has_wide_ || is_wide;
  const Duration delay = is_wide ? beat : is_everywhere ? beat / 5 : tuning_.delay;
  const TimePoint due = is_batch_full || blob_.have().all() ? now : now + delay;
  flush_at_ = std::min(flush_at_.value_or(due), due);
}

void HaveBatcher::flush(TimePoint now) {
  flush_at_.reset();
  has_wide_ = false;
  std::vector<ChunkIndex> chunks;
  // A peer that hears of a chunk requests it, so a chunk that is queued for multicast waits.
  for (const ChunkIndex chunk : std::exchange(pending_, {})) {
    const RelayedChunk* stored = find_in(relays_.stored(), chunk);
    (stored != nullptr && stored->waits_for_group() ? pending_ : chunks).push_back(chunk);
  }
  if (!pending_.empty()) flush_at_ = now + tuning_.multicast_retry;
  const std::vector<ChunkIndex> exclusive = std::exchange(exclusive_, {});
  std::vector<NodeId> partial;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link == SwarmPeer::Link::ready && !peer.all) partial.push_back(node);
  }
  if (partial.size() <= 2 * tuning_.first_recipients) {
    chunks.insert(chunks.end(), exclusive.begin(), exclusive.end());
  } else {
    std::map<NodeId, std::vector<ChunkIndex>> chosen;
    for (const ChunkIndex chunk : exclusive) {
      broadcast_deadlines_[chunk] = now + tuning_.broadcast_after;
      for (std::size_t i = 0; i < tuning_.first_recipients; ++i)
        chosen[partial[prng_.below(partial.size())]].push_back(chunk);
    }
    for (const auto& [node, some] : chosen) announce(now, node, some);
  }
  for (const NodeId& node : partial) announce(now, node, chunks);
}

void HaveBatcher::broadcast_due(TimePoint now) {
  std::erase_if(broadcast_deadlines_, [&](const auto& entry) {
    if (entry.second > now && peers_.availability().count(entry.first) < tuning_.first_recipients)
      return false;
    pending_.push_back(entry.first);
    if (!flush_at_) flush_at_ = now + tuning_.delay;
    return true;
  });
}

void HaveBatcher::send_state() {
  pending_.clear();
  flush_at_.reset();
  peers_.broadcast_state();
}

void HaveBatcher::reset() {
  pending_.clear();
  exclusive_.clear();
  broadcast_deadlines_.clear();
}

void HaveBatcher::announce(TimePoint now, const NodeId& node,
                           const std::vector<ChunkIndex>& chunks) {
  const SwarmPeer& peer = *peers_.find(node);
  // A chunk's fetcher is told too: its flow control goes by when the chunk arrived here.
  const auto is_fetcher = [&](ChunkIndex chunk) {
    const OwnCrec* own = verifier_.crec(chunk);
    return blob_.may_relay() && own != nullptr && own->crec.signer.node_id() == node;
  };
  HaveMessage message{.tag = blob_.tag(), .chunks = {}};
  for (const ChunkIndex chunk : chunks) {
    // A follower watches how fast this node advances.
    if (peer.has(chunk) && !is_hurried_ && !peer.is_outside() && !is_fetcher(chunk)) continue;
    message.chunks.push_back(chunk);
    if (message.chunks.size() < have_chunks_max) continue;
    out_.send(peer.session, message);
    message.chunks.clear();
  }
  if (!message.chunks.empty()) out_.send(peer.session, message);
  if (Session* session = out_.sessions().find(peer.session)) session->last_used = now;
}

}  // namespace waggle::transfer
