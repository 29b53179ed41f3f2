// Derives this node's status from its link tests and from what all its swarms do.
// Reasons: docs/internals/links.md.
#pragma once

#include "transfer/links/link_judge.hpp"
#include "transfer/links/recent_rate.hpp"

namespace waggle::transfer {

/// The sum over a node's swarms.
struct NodeActivity {
  bool reads_whole = false, reads_ranges = false;
  bool fetches_for_others = false;
  bool is_multicasting = false;  ///< this node or another
};

class LinkKeeper {
 public:
  /// All must outlive the object.
  LinkKeeper(const LocalNode& node, StatusBoard& board, OutputQueue& out)
      : node_(node), board_(board), test_(out), judge_(node, board, test_, out) {}

  /// See PeerPaces::own_limit.
  void set_limit(std::uint64_t limit);
  void heard(TimePoint now, const NodeId& from, const NodeStatus& status);
  [[nodiscard]] LinkTest& test() { return test_; }

  /// Payload from a peer or an origin.
  /// @param has_waited  in a socket, so that it says nothing about the link's present rate
  void received(TimePoint now, std::uint64_t bytes, bool has_waited = false);
  void sent(TimePoint now, std::uint64_t bytes);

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

  /// Due at deadline().
  void update(TimePoint now, const NodeActivity& activity);
  [[nodiscard]] std::optional<TimePoint> deadline() const {
    return earliest(update_at_, judge_.deadline());
  }

  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  /// True if payload has left for a peer lately.
  [[nodiscard]] bool is_sending(TimePoint now) const;
  /// True if the downlink is at least half full, so that another source would gain little.
  [[nodiscard]] bool is_link_full(TimePoint now) const {
    const std::uint64_t rate = board_.own().rate;
    return rate > 0 && received_.at(now) >= static_cast<double>(rate) / 2;
  }

 private:
  const LocalNode& node_;
  StatusBoard& board_;

  LinkTest test_;
  LinkJudge judge_;
  RecentRate received_;
  std::uint64_t received_bytes_ = 0;
  std::optional<TimePoint> update_at_, sent_at_;
  bool is_downloading_ = false;
  TimePoint read_at_{}, fetching_since_{};
};

}  // namespace waggle::transfer
