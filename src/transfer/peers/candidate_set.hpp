// The nodes that hold or want one blob, whether or not they are peers.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/links/status_board.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/peers/partial_wanters.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace waggle::transfer {

/// A node that may become a peer.
struct PeerCandidate {
  bool holder = false;
  bool is_far = false;         ///< in another zone
  bool dead_end = false;       ///< it rejected this node, or is refused here: never tried again
  std::uint32_t failures = 0;  ///< failed dials
  std::uint32_t index_rank = UINT32_MAX;  ///< among the holders that the index named last
  TimePoint retry_at{};                   ///< no new attempt before
};

class CandidateSet {
 public:
  CandidateSet(const LocalNode& node, const BlobState& blob, PendingWork& work,
               const PeerBans& bans, const StatusBoard& board, Prng& prng);

  /// Adds a candidate, or promotes one to a holder. A holder is never demoted.
  void add(const NodeId& node, bool holder);
  void remove(const NodeId& node);
  /// Reads the holders from the content index.
  void refresh_holders();
  /// Takes in a registrar's news.
  void apply_news(const SwarmNews& news);
  void apply_ranges(const NodeId& node, const PartialWanters::Statement& statement);
  /// See PartialWanters::closed.
  void forget_ranges(const NodeId& node) { partial_.closed(node); }

  /// Returns true if the ban also refuses the node's requests.
  bool mark_banned(TimePoint now, const NodeId& node);
  void mark_dead_end(const NodeId& node) { candidates_[node].dead_end = true; }
  void retry_at(const NodeId& node, TimePoint when) { candidates_[node].retry_at = when; }
  /// Backs off exponentially.
  void dial_failed(TimePoint now, const NodeId& node);
  /// Sorts both lists of candidates into the order in which they are to become peers.
  void rank(std::vector<NodeId>& holders, std::vector<NodeId>& wanters);

  // Zones. Reasons: docs/internals/zones.md.
  /// True once a candidate is in another zone.
  [[nodiscard]] bool has_zones() const { return has_zones_; }
  /// A node that is no candidate counts as being in this node's zone.
  [[nodiscard]] bool is_far(const NodeId& node) const {
    const PeerCandidate* candidate = has_zones_ ? find(node) : nullptr;
    return candidate != nullptr && candidate->is_far;
  }
  /// True while other zones do not count, because of `transfer.cross_zone: origin`.
  [[nodiscard]] bool is_fenced() const { return is_fenced_; }
  void open_fence();
  [[nodiscard]] bool is_in_reach(const NodeId& node) const { return !is_fenced_ || !is_far(node); }
  [[nodiscard]] bool has_unreached_holders() const;
  /// Equal for the nodes that share one download from the origin; 0 for the whole cluster.
  [[nodiscard]] std::uint64_t origin_scope() const {
    return is_fenced_ ? 2 * node_.view().zone(node_.id()) + 1 : 0;
  }

  [[nodiscard]] const StatusBoard& board() const { return board_; }
  [[nodiscard]] const std::map<NodeId, PeerCandidate>& all() const { return candidates_; }
  [[nodiscard]] const PeerCandidate* find(const NodeId& node) const {
    return find_in(candidates_, node);
  }
  /// The other nodes that want the blob.
  [[nodiscard]] std::size_t wanter_count() const { return candidates_.size() - holders_.size(); }
  /// Those within reach.
  [[nodiscard]] const std::set<NodeId>& holders() const { return holders_; }
  [[nodiscard]] bool has_holders() const { return !holders_.empty(); }
  /// True if a healthy holder will be dialled again within that time, as after two dials have
  /// crossed.
  [[nodiscard]] bool is_holder_due_back(TimePoint now, Duration within) const;
  /// True if the candidate has rejected this node or is banned here.
  [[nodiscard]] bool is_excluded(TimePoint now, const NodeId& node) const {
    return candidates_.at(node).dead_end || bans_.is_banned(now, node);
  }
  [[nodiscard]] const PartialWanters& partial() const { return partial_; }
  /// True once a registrar has answered.
  [[nodiscard]] bool has_news() const { return has_news_; }

 private:
  void mix_zones(std::vector<NodeId>& nodes) const;
  [[nodiscard]] const SwarmTuning::Candidates& tuning() const { return node_.tuning().candidates; }

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  const PeerBans& bans_;
  const StatusBoard& board_;
  Prng& prng_;

  PartialWanters partial_;
  std::map<NodeId, PeerCandidate> candidates_;
  std::set<NodeId> holders_;
  bool is_fenced_;
  bool has_zones_ = false;
  bool has_news_ = false;
};

}  // namespace waggle::transfer
