// Offers show who has what, so the notices are urgent only for peers that request whole chunks.
#include "transfer/peers/have_batcher.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void HaveBatcher::queue(TimePoint now, ChunkIndex chunk) {
  pending_.push_back(chunk);
  const bool is_awaited = !blob_.may_offer() || peers_.has_old_peers();
  const TimePoint due =
      blob_.have().all() ? now : now + (is_awaited ? tuning_.delay : tuning_.beside_offers);
  flush_at_ = std::min(flush_at_.value_or(due), due);
}

void HaveBatcher::flush(TimePoint now) {
  flush_at_.reset();
  const std::vector<ChunkIndex> chunks = std::exchange(pending_, {});
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link != SwarmPeer::Link::ready || peer.all) continue;
    HaveMessage message{.tag = blob_.tag(), .chunks = {}};
    for (const ChunkIndex chunk : chunks) {
      if (!peer.has(chunk)) message.chunks.push_back(chunk);
      if (message.chunks.size() < have_chunks_max) continue;
      out_.send(peer.session, message);
      message.chunks.clear();
    }
    if (!message.chunks.empty()) out_.send(peer.session, message);
    if (Session* session = out_.sessions().find(peer.session)) session->last_used = now;
  }
}

void HaveBatcher::send_state() {
  pending_.clear();
  flush_at_.reset();
  peers_.broadcast_state();
}

}  // namespace waggle::transfer
