// Nobody is spared while the chosen suppliers leave the link idle or the swarm stalls.
#include "transfer/waves/supplier_choice.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr std::size_t clear_lead_chunks = 4;
constexpr Duration news_wait_max = std::chrono::milliseconds(300);
constexpr Duration held_back_max = std::chrono::seconds(1);
constexpr Duration supplier_silence_max =
    std::chrono::seconds(4);  // less than a follower's readers wait

}  // namespace

std::optional<SupplierRank> SupplierChoice::rank_of(const SwarmPeer& peer) const {
  // A reader of ranges that has named none yet looks like a node that has finished the segment.
  if (blob_.is_provisional() && peer.counted && peer.order != WaveOrder::earlier &&
      !peer.have.all())
    return std::nullopt;
  return peer.banned || !peer.is_in_reach ? std::nullopt : candidates_.supplier_rank(peer.node);
}

std::optional<SupplierRank> SupplierChoice::best_rank(
    const std::optional<SupplierRank>& above) const {
  std::optional<SupplierRank> best;
  for (const auto& [node, peer] : peers_.all()) {
    const auto rank = rank_of(peer);
    if (rank && (!above || rank->is_worse_than(*above)) && (!best || best->is_worse_than(*rank)))
      best = rank;
  }
  return best;
}

std::size_t SupplierChoice::chunks_of(const SupplierRank& least) const {
  std::size_t most = 0;
  for (const auto& [node, peer] : peers_.all()) {
    const auto rank = rank_of(peer);
    if (rank && !rank->is_worse_than(least))
      most = std::max<std::size_t>(most, peer.all ? blob_.have().size() : peer.have.count());
  }
  return most;
}

bool SupplierChoice::awaits_news(TimePoint now) const {
  const bool is_registered = blob_.layout().chunk_count() > 1 && !is_transient(blob_.key());
  return is_registered && !candidates_.has_news() && now - blob_.began() < news_wait_max;
}

// Only the node just behind a weak link passes it. If all did, they would overrun the first node.
std::optional<SupplierRank> SupplierChoice::choose(TimePoint now) {
  const auto best = candidates_.is_following() ? best_rank(std::nullopt) : std::nullopt;
  // The index names only holders. The nodes just ahead are known a round trip later.
  if (best && !best->is_free && awaits_news(now)) return SupplierRank();
  const auto second = best ? best_rank(best) : std::nullopt;
  if (!second) {
    supplied_at_ = now;
    return std::nullopt;
  }
  const std::size_t offered = chunks_of(*best);
  const std::size_t before = std::exchange(offered_chunks_, offered);
  if (offered > before) keeper_.offered(now, (offered - before) * blob_.layout().chunk_bytes());

  const bool is_full = keeper_.is_link_full(now);
  const bool has_lead = offered >= std::min<std::size_t>(blob_.have().size(),
                                                         blob_.have().count() + clear_lead_chunks);
  const bool falls_behind =
      chunks_of(*second) >= offered + clear_lead_chunks && !keeper_.do_suppliers_advance(now);
  const bool is_held_back = has_lead ? !is_full : falls_behind && (!is_full || now < passes_until_);
  if (!is_held_back) supplied_at_ = now;
  if (now - supplied_at_ >= held_back_max)
    passes_until_ = now + (has_lead ? 2 * held_back_max : held_back_max / 4);

  const bool is_silent = now - progress_.last_from_peer() >= supplier_silence_max;
  if (is_full ? is_silent && !candidates_.board().own().is_slow
              : is_silent || now - supplied_at_ >= 2 * held_back_max)
    return std::nullopt;
  // Waiting for a supplier that is far behind would take longer than sharing the next one with it.
  const std::uint64_t lead_bytes =
      (blob_.have().count() - std::min<std::size_t>(offered, blob_.have().count())) *
      blob_.layout().chunk_bytes();
  const bool is_far_ahead =
      static_cast<double>(lead_bytes) >
      static_cast<double>(candidates_.board().own().rate) * to_seconds(2 * held_back_max);
  return is_far_ahead || now < passes_until_ ? second : best;
}

void SupplierChoice::update(TimePoint now) {
  if (blob_.uses_offers()) return;
  const StatusBoard& board = candidates_.board();
  if (board.has_waves()) candidates_.refresh_row();
  const auto least = choose(now);
  for (const auto& [node, peer] : peers_.all()) {
    const auto rank = least ? rank_of(peer) : std::nullopt;
    // A holder is quicker than a slow reader of ranges, although that is in no wave.
    const bool is_last = candidates_.has_holders() && candidates_.partial().contains(node) &&
                         !candidates_.is_in_own_group(node) &&
                         board.order_by_rate(board.of(node)) == WaveOrder::later;
    peers_.set_role(node, is_last ? WaveOrder::later : candidates_.order_of(node),
                    rank && rank->is_worse_than(*least));
  }
}

void SupplierChoice::report_pulled_segment(NodeActivity& activity) const {
  const auto has_more = [this](const auto& entry) {
    return entry.second.have.count() > blob_.have().count();
  };
  if (activity.segments.size() < NodeStatus::segments_max &&
      std::ranges::any_of(peers_.all(), has_more))
    activity.segments.push_back(NodeStatus::mark_of(blob_.tag()));
}

void SupplierChoice::report_lag(NodeActivity& activity) const {
  if (!candidates_.is_following()) return;
  const StatusBoard& board = candidates_.board();
  activity.follows = true;
  activity.chunk_bytes = std::max(activity.chunk_bytes, blob_.layout().chunk_bytes());
  if (blob_.size()) activity.missing_bytes += *blob_.size() - blob_.have_bytes();
  // A holder's blocks are taken in rotation, and a new taker in mid-blob would leave gaps.
  if (candidates_.has_holders()) activity.must_follow = true;
  const std::size_t level = blob_.have().count() + 1;  // one chunk is always under way
  std::size_t front = level;
  for (const auto& [node, peer] : peers_.all()) {
    const NodeStatus& other = board.of(node);
    if (peer.order == WaveOrder::later && peer.counted && !peer.all && !other.is_slow &&
        peer.have.count() + clear_lead_chunks <= blob_.have().count())
      activity.has_successor = true;
    if (peer.order != WaveOrder::earlier) continue;
    if (peer.link != SwarmPeer::Link::ready || board.order_by_rate(other) != WaveOrder::same)
      activity.must_follow = true;
    if (peer.counted) front = std::max(front, peer.have.count());
    if (other.place && other.place->ticket == 0)
      activity.followed = earliest(activity.followed, other.place->wave);
  }
  activity.lag_bytes += (front - level) * blob_.layout().chunk_bytes();
}

}  // namespace waggle::transfer
