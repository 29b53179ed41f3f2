// The node's bans: the scores behind them, and the new ones that its swarms have yet to act on.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/peer_scores.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

class PeerBans {
 public:
  explicit PeerBans(const SwarmTuning::Bans& tuning) : scores_(tuning) {}

  /// Adds points for misbehaviour; see PeerScores. A node that is already banned gets no second ban
  /// for wrong bytes.
  void score(TimePoint now, const NodeId& node, double points);
  /// The nodes that were banned since the last call.
  [[nodiscard]] std::vector<NodeId> take_unapplied() { return std::exchange(unapplied_, {}); }
  [[nodiscard]] bool has_unapplied() const { return !unapplied_.empty(); }
  [[nodiscard]] bool is_banned(TimePoint now, const NodeId& node) const {
    return scores_.is_banned(now, node);
  }
  [[nodiscard]] bool is_refused(TimePoint now, const NodeId& node) const {
    return scores_.is_refused(now, node);
  }
  /// The node that was banned last, while its ban lasts.
  [[nodiscard]] std::optional<NodeId> latest(TimePoint now) const {
    return latest_ && is_banned(now, *latest_) ? latest_ : std::nullopt;
  }
  [[nodiscard]] const PeerScores& scores() const { return scores_; }

 private:
  PeerScores scores_;
  std::vector<NodeId> unapplied_;
  std::optional<NodeId> latest_;
};

}  // namespace waggle::transfer
