// The nodes that hold or want one blob, whether or not they are peers, and the relay order of those
// that want it.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/partial_wanters.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/waves/wave_plan.hpp"
#include "transfer/zones/zone_plan.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

namespace waggle::transfer {

/// A node that may become a peer or a relay hop.
struct PeerCandidate {
  bool holder = false;
  bool was_wanter = false;  ///< such a holder does not change the zones' groups in mid-download
  Zone zone = 0;
  WaveOrder order = WaveOrder::same;  ///< as of the last refresh_row()
  bool has_followed = false;          ///< it was in a later wave, and has pulled what it missed
  bool dead_end = false;   ///< it rejected this node, or is refused here: never tried again
  bool slow = false;       ///< it receives slowly or is banned here: it forwards no stripes
  bool is_behind = false;  ///< see PeerTracker::mark_laggards
  std::optional<TimePoint> called_slow;    ///< the last time that a registrar said so
  std::uint32_t failures = 0;              ///< failed dials
  std::uint32_t index_rank = UINT32_MAX;   ///< among the holders that the index named last
  TimePoint retry_at{};                    ///< no new attempt before
  TimePoint relay_dial_at{};               ///< not dialled as a relay hop before
  std::optional<TimePoint> awaited_until;  ///< stripes wait for its session; empty: none has yet
};

class CandidateSet {
 public:
  CandidateSet(const LocalNode& node, const BlobState& blob, PendingWork& work,
               const PeerBans& bans, const StatusBoard& board, OutputQueue& out, Prng& prng);

  /// Adds a candidate, or promotes one to a holder. A holder is never demoted.
  void add(const NodeId& node, bool holder);
  void remove(const NodeId& node);
  /// Reads the holders from the content index.
  void refresh_holders();
  /// Takes in a registrar's news. Returns the nodes that have just become slow.
  std::vector<NodeId> apply_news(TimePoint now, const SwarmNews& news);
  void apply_ranges(const NodeId& node, const WantRangesMessage& message);
  void set_own_partial(bool is_partial) {
    if (std::exchange(is_own_partial_, is_partial) != is_partial) members_changed();
  }
  /// True if readers of the whole blob take a holder's chunks under leases too, as readers of
  /// ranges always do. Otherwise the holder sends one copy for each kind of reader.
  [[nodiscard]] bool do_all_lease() const {
    return (is_own_partial_ || partial_.has_slice_readers()) && !board_.has_old_members() &&
           !node_.is_cluster_large() && !has_slow_range_reader_;
  }
  /// A holder's blocks are relayed only among nodes that divide them by the same rule.
  [[nodiscard]] bool is_in_own_group(const NodeId& node) const {
    return (partial_.contains(node) == is_own_partial_ || do_all_lease()) &&
           (!has_zones_ || zones_.is_in_group(zone_of(node)));
  }
  [[nodiscard]] bool is_all_whole() const { return partial_.empty() && !is_own_partial_; }
  /// The nodes of the row that are in this node's group.
  struct Group {
    std::size_t others = 0;
    /// Those that take shares from holders, with this node if it does. Where the supplier's zone
    /// has wanters, only they do: a share from elsewhere would have to come back.
    std::size_t takers = 0;
    std::size_t rank = 0;  ///< among the takers, by id; `takers` if this node is none
  };
  [[nodiscard]] Group own_group() const;
  /// True if a node in the supplier's zone is expected to take the chunk for this one.
  [[nodiscard]] bool is_taken_at_supplier(ChunkIndex chunk) const;

  /// True if this node is slow, and a faster one would take the chunk under a lease.
  [[nodiscard]] bool is_named_by_faster(ChunkIndex chunk) const;
  [[nodiscard]] const StatusBoard& board() const { return board_; }
  /// Only the wanters of this node's own wave are in the row.
  [[nodiscard]] WaveOrder order_of(const NodeId& node) const {
    const PeerCandidate* candidate = find(node);
    return candidate == nullptr ? WaveOrder::same : candidate->order;
  }
  /// True once a wanter was in a later wave.
  [[nodiscard]] bool had_followers() const { return had_followers_; }
  [[nodiscard]] const WavePlan& waves() const { return waves_; }
  [[nodiscard]] bool is_following() const { return waves_.is_following(); }
  /// True once another node of this wave has finished, and this one is not far behind. All stripes
  /// are then on their way, and a new rotation would send them again.
  [[nodiscard]] bool is_wave_ending() const {
    return has_finisher_ && 2 * blob_.have().count() >= blob_.have().size();
  }
  /// Empty unless the node is a holder or in an earlier wave.
  [[nodiscard]] std::optional<SupplierRank> supplier_rank(const NodeId& node) const;

  [[nodiscard]] const ZonePlan& zones() const { return zones_; }
  /// True once a candidate is in another zone.
  [[nodiscard]] bool has_zones() const { return has_zones_; }
  /// A node that is no candidate counts as being in this node's zone.
  [[nodiscard]] Zone zone_of(const NodeId& node) const {
    const PeerCandidate* candidate = has_zones_ ? find(node) : nullptr;
    return candidate == nullptr ? zones_.own() : candidate->zone;
  }
  [[nodiscard]] bool is_far(const NodeId& node) const { return zone_of(node) != zones_.own(); }
  /// See ZonePlan::reaches.
  [[nodiscard]] bool is_in_reach(const NodeId& node) const {
    return !is_far(node) || zones_.reaches(zone_of(node), find(node)->holder);
  }
  [[nodiscard]] bool has_unreached_holders() const { return has_unreached_holders_; }
  /// True if this zone's holders supply a crowd.
  [[nodiscard]] bool is_supplier_scarce() const { return is_supplier_scarce_; }
  [[nodiscard]] bool can_widen_reach() const {
    return zones_.mode() == ZonePlan::Mode::fenced ||
           (has_zones_ && zones_.mode() == ZonePlan::Mode::grouped &&
            zones_.supplier() == zones_.own());
  }
  /// Moves on to the next ZonePlan::Mode.
  void widen_reach();
  /// True once after is_in_reach() may have changed.
  [[nodiscard]] bool take_reach_changed() {
    if (has_zones_) refresh_row();
    return std::exchange(is_reach_changed_, false);
  }

  /// See PartialWanters::closed.
  void forget_ranges(const NodeId& node) { partial_.closed(node); }
  /// The node with this short name, or nullptr. A member that is no candidate yet becomes one,
  /// because the sender of the name knows more wanters than this node does.
  const NodeId* resolve(HopName name);
  /// Returns true if the ban also refuses the node's requests.
  bool mark_banned(TimePoint now, const NodeId& node);
  void set_behind(const NodeId& node, bool is_behind) {
    if (PeerCandidate* candidate = find_in(candidates_, node)) candidate->is_behind = is_behind;
  }
  void mark_dead_end(const NodeId& node);
  /// The node's session has ended and it may be gone, so stripes do not wait for a new one. Returns
  /// false if it is no candidate.
  bool stop_awaiting(TimePoint now, const NodeId& node);
  void retry_at(const NodeId& node, TimePoint when) { candidates_[node].retry_at = when; }
  /// Backs off exponentially.
  void dial_failed(TimePoint now, const NodeId& node);
  /// Stripes wait for the candidate's session for `wait` from the first call. True while they do.
  bool await_session(TimePoint now, const NodeId& node, Duration wait);
  /// Dials the candidate as a relay hop, at most once in `period`.
  void dial_hop(TimePoint now, const NodeId& node, Duration period);
  /// Sorts both lists of candidates into the order in which they are to become peers.
  void rank(std::vector<NodeId>& holders, std::vector<NodeId>& wanters);
  /// Or their statuses.
  void members_changed() {
    is_row_stale_ = true;
    work_.want_peers();
  }
  /// Brings row() up to date with the candidates and the membership, and returns it.
  const RelayRow& refresh_row();

  /// The other nodes that want the blob. Only the relay keeps the row up to date.
  [[nodiscard]] std::size_t wanter_count() const {
    return blob_.uses_offers() ? candidates_.size() - holders_.size() : row_.size();
  }
  /// The other live wanters as of the last refresh_row().
  [[nodiscard]] const RelayRow& row() const { return row_; }
  [[nodiscard]] const std::map<NodeId, PeerCandidate>& all() const { return candidates_; }
  [[nodiscard]] const PeerCandidate* find(const NodeId& node) const {
    return find_in(candidates_, node);
  }
  /// The candidate with this short name, or nullptr.
  [[nodiscard]] const NodeId* named(HopName name) const { return find_in(by_name_, name); }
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
  /// A slow node cannot forward in time. Its own links tell it so too late, which is why the
  /// registrars compare how fast all nodes receive the blob.
  [[nodiscard]] bool is_slow(HopName name) const;
  /// True if many nodes want the blob from few holders. All wanters and all indexed holders count,
  /// with or without a session: the last nodes of a large swarm know few of the others, and learn
  /// late which of them are done.
  [[nodiscard]] bool wanters_outnumber_holders(std::size_t complete_peers) const;

 private:
  void plan_zones();
  void plan_waves();
  void put_suppliers_first(std::vector<NodeId>& holders, std::vector<NodeId>& wanters) const;
  [[nodiscard]] bool takes_at_supplier(const NodeId& node) const;
  [[nodiscard]] bool has_finished_segment(const NodeId& node) const;
  /// True for a holder, and for a node that has the segment and has left its wave.
  [[nodiscard]] bool only_supplies(const NodeId& node, const PeerCandidate& candidate) const;
  [[nodiscard]] bool takes_in_time(const NodeId& node, ChunkIndex chunk) const;
  void put_neighbours_first(std::vector<NodeId>& wanters);
  void mix_zones(std::vector<NodeId>& nodes) const;
  /// Returns true if the node was not slow before and is slow afterwards.
  bool update_slow(TimePoint now, const NodeId& node, bool is_called_slow);
  [[nodiscard]] const SwarmTuning::Candidates& tuning() const { return node_.tuning().candidates; }

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  const PeerBans& bans_;
  const StatusBoard& board_;
  OutputQueue& out_;
  Prng& prng_;

  ZonePlan zones_;
  WavePlan waves_{board_};
  RelayRow row_;
  PartialWanters partial_;
  bool is_row_stale_ = true;
  std::map<NodeId, PeerCandidate> candidates_;
  std::set<NodeId> holders_;
  std::unordered_map<HopName, NodeId> by_name_;
  std::size_t indexed_holders_ = 0;  ///< live holders in the index; most are not peers
  bool is_own_partial_ = false;
  bool has_zones_ = false, has_unreached_holders_ = false, is_supplier_scarce_ = false;
  bool is_reach_changed_ = false;
  bool has_news_ = false;
  bool has_finisher_ = false, had_followers_ = false;
  bool has_slow_range_reader_ = false;  ///< all would wait for the chunks that it leases
  bool had_slow_ = false;               ///< saves look-ups for every hop of every stripe
};

}  // namespace waggle::transfer
