// Decay is applied when an entry is touched.
#include "transfer/verify/peer_scores.hpp"

#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr double ban_points = 100;

}  // namespace

bool PeerScores::add(TimePoint now, const NodeId& node, double points) {
  // All that is left to take from a banned node is that it is listened to.
  if (points < wrong_bytes ? is_refused(now, node) : is_banned(now, node)) return false;
  if (!entries_.contains(node)) make_room();
  Entry& entry = entries_[node];
  entry.points =
      std::max(0.0, entry.points - tuning_->decay_per_second * to_seconds(now - entry.updated));
  entry.updated = now;
  entry.points += points;
  if (entry.points < ban_points) return false;
  entry.banned_until =
      now + std::min(tuning_->longest_ban, tuning_->first_ban * (1U << std::min(entry.bans, 8U)));
  entry.refused = points < wrong_bytes;
  entry.points = 0;
  ++entry.bans;
  ++bans_;
  return true;
}

bool PeerScores::is_banned(TimePoint now, const NodeId& node) const {
  const auto it = entries_.find(node);
  return it != entries_.end() && it->second.banned_until > now;
}

bool PeerScores::is_refused(TimePoint now, const NodeId& node) const {
  return is_banned(now, node) && entries_.at(node).refused;
}

std::vector<NodeId> PeerScores::banned(TimePoint now) const {
  std::vector<NodeId> nodes;
  for (const auto& [node, entry] : entries_) {
    if (entry.banned_until > now) nodes.push_back(node);
  }
  return nodes;
}

void PeerScores::make_room() {
  if (entries_.size() < limits::members_max) return;
  const auto least = std::min_element(entries_.begin(), entries_.end(), [](auto& a, auto& b) {
    return std::pair(a.second.banned_until, a.second.points) <
           std::pair(b.second.banned_until, b.second.points);
  });
  entries_.erase(least);
}

}  // namespace waggle::transfer
