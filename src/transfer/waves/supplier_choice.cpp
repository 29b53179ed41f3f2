// Nobody is spared while the chosen suppliers leave the link idle or the swarm stalls.
#include "transfer/waves/supplier_choice.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr std::size_t overtaken_chunks = 4;
constexpr Duration supplier_silence_max =
    std::chrono::seconds(5);  // less than a follower's readers wait

}  // namespace

void SupplierChoice::update(TimePoint now) {
  candidates_.refresh_row();
  const auto rank_of = [&](const SwarmPeer& peer) {
    const bool is_overtaken =
        peer.counted && !peer.all && peer.have.count() + overtaken_chunks <= blob_.have().count();
    return peer.banned || !peer.is_in_reach || is_overtaken ? std::nullopt
                                                            : candidates_.supplier_rank(peer.node);
  };
  std::optional<SupplierRank> best;
  if (candidates_.is_following() && keeper_.is_link_used(now) &&
      (now - progress_.last_from_peer() < supplier_silence_max ||
       candidates_.board().own().is_slow)) {
    for (const auto& [node, peer] : peers_.all()) {
      const auto rank = rank_of(peer);
      if (rank && (!best || best->is_worse_than(*rank))) best = rank;
    }
  }
  for (const auto& [node, peer] : peers_.all()) {
    const auto rank = best ? rank_of(peer) : std::nullopt;
    peers_.set_role(node, candidates_.order_of(node), rank && rank->is_worse_than(*best));
  }
}

void SupplierChoice::report_lag(NodeActivity& activity) const {
  if (!candidates_.is_following()) return;
  const StatusBoard& board = candidates_.board();
  activity.follows = true;
  // A holder's blocks are taken in rotation, and a new taker in mid-blob would leave gaps.
  if (candidates_.has_holders()) activity.must_follow = true;
  const std::size_t level = blob_.have().count() + 1;  // one chunk is always under way
  std::size_t front = level;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.order != WaveOrder::earlier) continue;
    const NodeStatus& other = board.of(node);
    if (peer.link != SwarmPeer::Link::ready || board.order_by_rate(other) != WaveOrder::same)
      activity.must_follow = true;
    if (peer.counted) front = std::max(front, peer.have.count());
    if (other.place && other.place->ticket == 0)
      activity.followed = earliest(activity.followed, other.place->wave);
  }
  activity.lag_bytes += (front - level) * blob_.layout().chunk_bytes();
}

}  // namespace waggle::transfer
