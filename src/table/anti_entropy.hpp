// Compares the table with one member's at a time, and pulls the records that differ: root hash,
// then range hashes, then bucket hashes. A member that sees a difference compares in return.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/record_store.hpp"
#include "table/roster.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace waggle::objects {

class AntiEntropy {
 public:
  AntiEntropy(Context& context, const Roster& roster, RecordStore& store);

  /// The member joined or answers again, so it may have missed records.
  void member_returned(const NodeId& node);
  /// No other member is configured. Unless the table names one, there is nobody to wait for.
  void expect_no_members();
  /// Takes summary, equal, ranges, pull and records.
  void handle(const NodeId& from, const Message& message);
  void advance();
  [[nodiscard]] TimePoint deadline() const;

  /// As content::ObjectTable::is_synced.
  [[nodiscard]] bool is_synced() const { return is_synced_; }
  /// True if no comparison is running or due, as one is with each member that has returned.
  [[nodiscard]] bool is_idle() const { return !comparison_ && queue_.empty(); }

 private:
  struct Partner {
    NodeId node;
    bool is_in_return = false;
  };
  struct Comparison {
    Partner partner;
    std::vector<std::uint64_t> their_ranges{};  ///< empty until the partner has sent them
    std::size_t next_bucket = 0;
    std::uint64_t request_id = 0;
    std::uint32_t unanswered = 0;
    TimePoint retry_at{};
    std::uint64_t their_run_id = 0;
    bool is_partner_whole = false;
    History their_history{};
    /// The record hashes that have answered the present request, by name hash.
    std::map<std::uint64_t, std::uint64_t> received{};
    bool has_gap = false;  ///< some records were lost on the way
  };

  void enqueue(Partner partner);
  void answer_summary(const NodeId& from, const Message& message);
  void answer_pull(const NodeId& from, const Message& message);
  void take_reply(Comparison& comparison, const Message& message);
  /// Checks that the buckets arrived whole, and purges the records that the partner has deleted.
  void close_buckets(Comparison& comparison, const Message& message);
  void finish(const Comparison& comparison);
  void ask(Comparison& comparison);
  /// A summary or an answer to one, with what the partner needs to know of this table.
  [[nodiscard]] Message describe(Message::Kind kind, std::uint64_t id);
  void update_synced();
  [[nodiscard]] bool has_rounds() const;

  Context& context_;
  const Roster& roster_;
  RecordStore& store_;
  std::deque<Partner> queue_;
  std::optional<Comparison> comparison_;
  std::uint64_t run_id_;  ///< lets a partner notice a restart during a comparison
  TimePoint next_round_;
  std::optional<TimePoint> started_;
  TimePoint last_reply_{};
  std::set<NodeId> compared_;  ///< until the table is synced
  bool has_met_whole_table_ = false;
  bool is_synced_ = false;
};

}  // namespace waggle::objects
