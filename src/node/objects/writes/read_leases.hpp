// The reader's side of the leases: takes one from every live member, and fetches the writes that
// this node has missed before it does. Sans-IO.
#pragma once

#include "node/objects/writes/lease_times.hpp"
#include "node/objects/writes/write_message.hpp"

#include <boost/container/flat_map.hpp>

#include <cstdint>
#include <optional>

namespace waggle::node {

class ReadLeases {
 public:
  static constexpr Duration retry_interval = std::chrono::milliseconds(50);
  /// A member that has answered with another view is asked again after this for each member.
  static constexpr Duration view_retry_per_member = std::chrono::milliseconds(1);
  /// A member that leaves requests unanswered for so long is silent, and is asked less often.
  static constexpr Duration silence_max = std::chrono::seconds(1);
  static constexpr Duration silent_retry_interval = std::chrono::milliseconds(200);
  /// Of requests in one handle_timeout(). Each grant lets one more go.
  static constexpr std::size_t burst_max = 128;
  static constexpr std::size_t catch_ups_max = 16;
  /// So many members are asked for the last writes of one that is lost.
  static constexpr std::size_t cross_checks_max = 3;
  /// An idle node catches up with one member in this time, in case it has missed a push.
  static constexpr Duration idle_check_period = std::chrono::seconds(15);

  /// What the node needs its leases for.
  enum class Use : std::uint8_t {
    idle,     ///< none is renewed
    reading,  ///< each is renewed before it ends
    writing,  ///< all are renewed at the writer's rate, which tells who still answers
  };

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

  /// @param log, times, outbox  must outlive the object
  ReadLeases(const WriteLog& log, const LeaseTimes& times, WriterId self, std::size_t positions_max,
             WriteOutbox& outbox);

  /// Begins with the member, or begins again without its lease. The first lease is taken in any
  /// use.
  void add(TimePoint now, const NodeId& member);
  void remove(const NodeId& member) { members_.erase(member); }
  void set_use(TimePoint now, Use use);
  /// Catches up with a few members, because one that is lost may have reached only them.
  void cross_check(TimePoint now, std::size_t count = cross_checks_max);
  /// Returns true if summary() is worth reading before the next timeout.
  /// @param view  this node's, as in LeaseGrant
  bool handle_grant(TimePoint now, const NodeId& from, const LeaseGrant& grant, std::uint64_t view);
  /// The member asks for a lease, so it keeps the log.
  void handle_request(const NodeId& from);
  /// @pre the log has been given the page
  void handle_reply(TimePoint now, const NodeId& from, const CatchUpReply& reply);
  void handle_timeout(TimePoint now);

  [[nodiscard]] Use use() const { return use_; }
  /// True if handle_timeout() has nothing to do.
  [[nodiscard]] bool is_at_rest(TimePoint now) const {
    return use_ == Use::idle && !is_asking_ && now < check_at_;
  }
  [[nodiscard]] bool holds(TimePoint now, const NodeId& member) const;
  /// True for a live member that is not silent, and may keep the log.
  [[nodiscard]] bool is_listener(const NodeId& member) const;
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
    bool needs_all = true;  ///< the entries of all writers, and not only its own
    bool is_silent = false;
    bool had_gap = false;
    bool may_keep_log = true;
    bool is_in_turn = false;  ///< its renewals have their place among those of the others
    LeaseGrant grant{};       ///< of the lease
    std::optional<CatchUp> catch_up{};

    [[nodiscard]] bool is_leased(TimePoint now) const { return !needs_all && now < leased_until; }
    /// True while an exchange has begun or is owed.
    [[nodiscard]] bool is_open() const { return needs_all || catch_up || unanswered_since; }
  };

  void accept(TimePoint now, const NodeId& id, Member& member, const LeaseGrant& grant,
              std::uint64_t view);
  void ask_all_by(TimePoint time);
  void ask_due(TimePoint now, std::size_t count_max);
  void ask(TimePoint now, const NodeId& id, Member& member);
  void take(const NodeId& id, Member& member, const LeaseGrant& grant) const;

  const WriteLog& log_;
  const LeaseTimes& times_;
  WriterId self_;
  std::size_t positions_max_;
  WriteOutbox& outbox_;
  boost::container::flat_map<NodeId, Member> members_;
  NodeId last_asked_;
  NodeId last_checked_;
  TimePoint check_at_{};
  TimePoint ask_all_from_{};
  Use use_ = Use::idle;
  bool is_asking_ = false;     ///< a member may be open
  bool has_more_due_ = false;  ///< than the last burst took
};

}  // namespace waggle::node
