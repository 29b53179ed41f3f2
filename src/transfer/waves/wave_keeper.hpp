// Derives this node's status from what all its swarms do: its wave, and the wave that it feeds.
// Reasons: docs/design/waves.md.
#pragma once

#include "transfer/precedence/recent_rate.hpp"
#include "transfer/waves/link_judge.hpp"

#include <map>

namespace waggle::transfer {

/// The sum over a node's swarms.
struct NodeActivity {
  std::size_t downloads = 0;
  bool reads_whole = false, reads_ranges = false;
  bool is_fetching = false, fetches_for_others = false;
  bool follows = false;                   ///< see WavePlan::is_following
  bool must_follow = false;               ///< however small its lag is
  bool has_successor = false;             ///< an equally fast follower lacks what this node has
  std::optional<TimePoint> followed{};    ///< the wave that relays the same blobs
  std::uint64_t chunk_bytes = 0;          ///< the largest of the swarms that follow
  std::uint64_t lag_bytes = 0;            ///< what the nodes ahead have and this one lacks
  std::uint64_t missing_bytes = 0;        ///< of the swarms that follow
  std::vector<std::uint64_t> segments{};  ///< see NodeStatus
};

class WaveKeeper {
 public:
  /// All must outlive the object.
  WaveKeeper(const LocalNode& node, StatusBoard& board, OutputQueue& out)
      : node_(node), board_(board), test_(out), judge_(node, board, test_, out) {}

  /// See PeerPaces::own_limit.
  void set_limit(std::uint64_t limit);
  void heard(TimePoint now, const NodeId& from, const NodeStatus& status);
  [[nodiscard]] LinkTest& test() { return test_; }
  /// Payload from a peer or an origin.
  /// @param has_waited  in a socket, so that it says nothing about the link's present rate
  void received(TimePoint now, std::uint64_t bytes, bool has_waited = false);
  /// A swarm's supplier has announced so many further bytes.
  void offered(TimePoint now, std::uint64_t bytes) { offered_.add(now, bytes); }
  void sent(TimePoint now, const NodeId& to, std::uint64_t bytes);
  /// Makes update() due, unless it runs periodically at present.
  void wake(TimePoint now);
  /// See LinkJudge.
  [[nodiscard]] bool is_rate_open() const { return judge_.is_rate_open(); }
  void uplink_collapsed(TimePoint now, double flow) {
    judge_.uplink_collapsed(now, static_cast<std::uint64_t>(flow));
    update_at_ = now;
  }
  void doubt_rate(TimePoint now) {
    judge_.doubt_rate(now);
    update_at_ = now;
  }
  void link_carries(TimePoint now, double flow) {
    if (judge_.link_carries(static_cast<std::uint64_t>(flow))) update_at_ = now;
  }
  /// A swarm has found nodes ahead of this one.
  void follows(TimePoint now) {
    if (status_.place && status_.place->ticket == 0) update_at_ = now;
  }
  /// Due at deadline().
  void update(TimePoint now, const NodeActivity& activity);

  [[nodiscard]] std::optional<TimePoint> deadline() const {
    return earliest(update_at_, judge_.deadline());
  }
  [[nodiscard]] bool has_several_downloads() const { return downloads_ > 1; }
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  /// True if the downlink is at least half full, so that another source would gain little.
  [[nodiscard]] bool is_link_full(TimePoint now) const {
    return status_.rate > 0 && received_.at(now) >= static_cast<double>(status_.rate) / 2;
  }

  /// True if the suppliers advance fast enough for that.
  [[nodiscard]] bool do_suppliers_advance(TimePoint now) const {
    return offered_.at(now) >= static_cast<double>(status_.rate) / 2;
  }

 private:
  void update_wave(TimePoint now, const NodeActivity& activity);
  /// Moves to the end of the chain if the next follower takes nothing from this node.
  void step_back_if_passed(TimePoint now, const NodeActivity& activity);
  void update_ticket(TimePoint now, const NodeActivity& activity);
  /// True if this node began so soon after the wave ahead that its chain would cost more time.
  [[nodiscard]] bool is_barely_late(const NodeActivity& activity) const;
  void update_feeds(TimePoint now);
  /// The wave that the followers should join, if their chain would delay them more than that.
  [[nodiscard]] std::optional<TimePoint> wave_for_crowd(std::uint64_t chunk_bytes) const;

  const LocalNode& node_;
  StatusBoard& board_;
  LinkTest test_;
  LinkJudge judge_;
  NodeStatus status_;
  RecentRate received_, offered_;
  std::uint64_t received_bytes_ = 0;
  std::size_t downloads_ = 0;
  std::optional<TimePoint> update_at_;
  std::optional<TimePoint> began_;  ///< this node's present run of downloads
  TimePoint read_at_{}, followed_at_{}, lagged_at_{}, fetched_at_{}, fetching_since_{};
  std::map<NodeId, std::uint64_t> sent_;  ///< bytes since `sent_since_`
  TimePoint sent_since_{};
  TimePoint useful_at_{};           ///< when its place in the chain last cost nobody anything
  std::uint64_t chunk_bytes_ = 0;   ///< of the last NodeActivity
  std::optional<TimePoint> joins_;  ///< the wave that it joins at the next update
};

}  // namespace waggle::transfer
