// Looks after the objects that this node keeps: finds those that need a repair, runs the repairs at
// a bounded pace, and releases a surplus copy once the record's holders have confirmed theirs.
#pragma once

#include "base/time.hpp"
#include "table/broadcaster.hpp"
#include "table/context.hpp"
#include "table/coordinator.hpp"
#include "table/record_store.hpp"
#include "table/repair/repair_planner.hpp"
#include "table/roster.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace waggle::objects {

/// Work comes from records that change, from repairs that failed, and from sweeps over the table. A
/// sweep runs in small steps: after the membership changes, and otherwise seldom.
class Repairer {
 public:
  Repairer(Context& context, const Roster& roster, const Census& census, RecordStore& store,
           Coordinator& coordinator, Broadcaster& broadcaster);

  void members_changed(const Roster::Change& change);
  /// Has the object looked at soon. After a failed repair, that is at most once a second.
  void suspect(std::string name);
  /// Forgets all failures, and sweeps the table from its start.
  void start_over();
  void advance();
  [[nodiscard]] TimePoint deadline() const;

  /// Why the last repair failed, if repairs have stopped making progress: those of all held objects
  /// have failed repeatedly, or very many in a row.
  [[nodiscard]] std::optional<std::string> obstacle() const;

 private:
  struct Failure {
    std::uint32_t count = 0;
    TimePoint failed_at;
    TimePoint retry_at;
  };

  /// Starts a repair if the entry needs one. Returns the work done, in pieces looked at.
  /// @param is_retry  it may be one that has failed before
  std::size_t inspect(const RecordTable::Entry& entry, bool is_retry);
  std::size_t inspect_named(const std::string& name, bool is_retry);
  /// When the next failed repair may be tried again.
  [[nodiscard]] TimePoint next_retry() const;
  void finished(const std::string& name, const RepairPlanner::Repair& kind,
                Coordinator::Outcome outcome);
  void note_failure(const RecordTable::Entry& entry, bool is_urgent);
  void forget_failure(const std::string& name);
  void take_due_losses();
  /// Sweeps by `time` at the latest.
  void sweep_by(TimePoint time);

  Context& context_;
  RecordStore& store_;
  Coordinator& coordinator_;
  Broadcaster& broadcaster_;
  RepairPlanner planner_;
  std::deque<std::string> suspects_;
  std::set<std::string> repairing_;
  std::optional<std::string> sweep_next_;  ///< the name at which the running sweep continues
  TimePoint next_sweep_{};
  std::deque<TimePoint> losses_due_;  ///< when departed members count as lost; ascending
  TimePoint next_step_{};
  std::map<std::string, Failure> failures_;
  std::set<std::pair<TimePoint, std::string>> retries_;
  std::set<std::string> retrying_;  ///< a part of repairing_
  TimePoint retry_after_{};
  TimePoint progress_at_{};         ///< of the last success, or of starting over
  std::size_t hopeless_count_ = 0;  ///< of failures_, those that have failed repeatedly
  std::size_t failures_in_a_row_ = 0;
  std::string last_problem_;
};

}  // namespace waggle::objects
