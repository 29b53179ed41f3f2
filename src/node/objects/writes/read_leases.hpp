// The reader's side of the leases: keeps one from every live member, and fetches the writes that
// this node has missed before it takes one. Sans-IO.
#pragma once

#include "node/objects/writes/write_message.hpp"

#include <cstdint>
#include <map>
#include <optional>

namespace waggle::node {

class ReadLeases {
 public:
  static constexpr Duration retry_interval = std::chrono::milliseconds(50);
  /// A member that leaves requests unanswered for so long is silent, and is asked less often.
  static constexpr Duration silence_max = std::chrono::seconds(1);
  static constexpr Duration silent_retry_interval = std::chrono::milliseconds(200);
  /// Of requests in one handle_timeout().
  static constexpr std::size_t burst_max = 128;
  static constexpr std::size_t catch_ups_max = 16;
  /// So many members are asked for the last writes of one that is lost.
  static constexpr std::size_t cross_checks_max = 3;

  struct Summary {
    std::size_t leased_count = 0;
    std::size_t active_count = 0;        ///< of those, the ones that keep the log
    std::size_t silent_count = 0;        ///< without a lease
    std::size_t pending_count = 0;       ///< neither of these
    TimePoint until = TimePoint::max();  ///< when the first lease ends
    // Whether any of the leased members had set this in the grant after which the node caught up.
    bool has_witness = false;
    bool misses_members = false;
    /// A witness that did not start together with this node, and so has heard its last run.
    bool has_steady_witness = false;
  };

  /// @param log, outbox  must outlive the object
  ReadLeases(const WriteLog& log, WriterId self, std::size_t positions_max, WriteOutbox& outbox)
      : log_(log), self_(self), positions_max_(positions_max), outbox_(outbox) {}

  /// Begins with the member, or begins again without its lease.
  void add(TimePoint now, const NodeId& member);
  void remove(const NodeId& member) { members_.erase(member); }
  /// Catches up with a few members, because one that is lost may have reached only them.
  void cross_check(TimePoint now);
  /// @param view  this node's, as in LeaseGrant
  void handle_grant(TimePoint now, const NodeId& from, const LeaseGrant& grant, std::uint64_t view);
  /// @pre the log has been given the page
  void handle_reply(TimePoint now, const NodeId& from, const CatchUpReply& reply);
  void handle_timeout(TimePoint now);

  [[nodiscard]] bool holds(TimePoint now, const NodeId& member) const;
  /// Cost O(members).
  [[nodiscard]] Summary summary(TimePoint now) const;

 private:
  /// The writers whose entries are still to be fetched before the lease is taken.
  struct CatchUp {
    LeaseGrant grant;
    WriterId first = 0;
    WriterId last = 0;
    std::optional<WritePosition> replied{};  ///< where the last page began
  };
  struct Member {
    TimePoint ask_at{};
    TimePoint ignores_before{};  ///< grants for earlier requests
    TimePoint leased_until = TimePoint::min();
    std::optional<TimePoint> unanswered_since{};
    LeaseGrant grant{};  ///< of the lease
    std::optional<CatchUp> catch_up{};
    bool needs_all = true;  ///< the entries of all writers, and not only its own
    bool is_silent = false;
    bool had_gap = false;
  };

  void ask(TimePoint now, const NodeId& id, Member& member);
  static void take(Member& member, const LeaseGrant& grant);

  const WriteLog& log_;
  WriterId self_;
  std::size_t positions_max_;
  WriteOutbox& outbox_;
  std::map<NodeId, Member> members_;
  NodeId last_asked_;
};

}  // namespace waggle::node
