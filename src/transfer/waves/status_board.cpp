// A rate holds until its node states another. The waves in a status expire unless it is repeated.
#include "transfer/waves/status_board.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>

namespace waggle::transfer {

namespace {

constexpr std::size_t chained_slow_nodes_max = 16;
constexpr Duration status_period = std::chrono::seconds(1);
constexpr Duration status_ttl = std::chrono::seconds(4);

/// Of two estimates of one wave's start, the earlier one had the shorter delay.
void keep_estimate(std::optional<WavePlace>& place, const std::optional<WavePlace>& known) {
  if (place && known && !is_earlier_wave(known->wave, place->wave) &&
      known->wave < place->wave + wave_width / 16)
    place->wave = known->wave;
}

}  // namespace

void StatusBoard::members_changed() {
  has_old_members_ =
      std::ranges::any_of(node_.view().registrar_candidates(), [&](const NodeId& member) {
        return member != node_.id() && !node_.view().knows_ranges(member);
      });
}

void StatusBoard::heard(TimePoint now, const NodeId& from, NodeStatus status) {
  if (from == node_.id() || !node_.view().is_live(from)) return;
  if (has_old_members_) members_changed();
  Entry& entry = others_[from];
  keep_estimate(status.place, entry.status.place);
  keep_estimate(status.feeds, entry.status.feeds);
  entry.status.segments = status.segments;  // no open swarm depends on them
  is_changed_ = is_changed_ || status != entry.status;
  slow_others_ += status.is_slow ? 1 : 0;
  slow_others_ -= entry.status.is_slow ? 1 : 0;
  entry = {std::move(status), now};
}

void StatusBoard::publish(TimePoint now, const NodeStatus& status) {
  const bool is_new = std::exchange(own_, status) != status;
  if (!is_new && (now - sent_at_ < status_period || !(own_.place || own_.feeds))) return;
  sent_at_ = now;
  members_changed();  // a member may have restarted with another release
  is_changed_ = is_changed_ || is_new;
  for (auto& [node, entry] : others_) {
    if (now - entry.heard < status_ttl || !(entry.status.place || entry.status.feeds)) continue;
    entry.status = {entry.status.rate, entry.status.is_slow};
    is_changed_ = true;
  }
  if (node_.is_cluster_large()) {
    for (const auto& [id, session] : out_.sessions().all()) tell(now, session.peer);
  } else {
    for (const NodeId& member : node_.view().registrar_candidates()) tell(now, member);
  }
}

void StatusBoard::tell(TimePoint now, const NodeId& node) {
  if (node_.config().sends_status && node != node_.id() && !node.is_zero() &&
      node_.view().knows_ranges(node))
    out_.emit(SendClaim{node, own_.encode(now)});
}

const NodeStatus& StatusBoard::of(const NodeId& node) const {
  static const NodeStatus unknown;
  const Entry* entry = find_in(others_, node);
  return entry == nullptr ? unknown : entry->status;
}

bool StatusBoard::has_waves() const {
  return node_.config().sends_status && node_.config().relays && !has_old_members_ &&
         !node_.view().uses_offers() && !node_.is_cluster_large() &&
         out_.sessions().find(group_session) == nullptr;
}

bool StatusBoard::names_segments() const {
  return has_waves() && std::ranges::any_of(others_, [](const auto& other) {
           return !other.second.status.segments.empty();
         });
}

bool StatusBoard::is_pulled(TimePoint now, const SwarmTag& tag) const {
  return std::ranges::any_of(others_, [&](const auto& other) {
    const Entry& entry = other.second;
    return now - entry.heard < 2 * status_period && !entry.status.is_slow &&
           std::ranges::count(entry.status.segments, NodeStatus::mark_of(tag)) > 0 &&
           !node_.is_far(other.first);
  });
}

WaveOrder StatusBoard::order_by_rate(const NodeStatus& other) const {
  if (slow_others_ + (own_.is_slow ? 1 : 0) > chained_slow_nodes_max) return WaveOrder::same;
  if (own_.is_slow && (!other.is_slow || is_clearly_faster(other.rate, own_.rate)))
    return WaveOrder::earlier;
  if (other.is_slow && (!own_.is_slow || is_clearly_faster(own_.rate, other.rate)))
    return WaveOrder::later;
  return WaveOrder::same;
}

WaveOrder StatusBoard::order(const NodeStatus& other) const {
  if (const WaveOrder by_rate = order_by_rate(other); by_rate != WaveOrder::same) return by_rate;
  // A node that is done must not push its last chunks to the followers.
  if (!own_.place && other.place && other.place->ticket > 0) return WaveOrder::later;
  if (is_ahead(other.place, own_.place)) return WaveOrder::earlier;
  return is_ahead(own_.place, other.place) ? WaveOrder::later : WaveOrder::same;
}

}  // namespace waggle::transfer
