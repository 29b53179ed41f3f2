// Looks after the objects that this node keeps: replaces lost holders, fetches its own lost copies
// again, and releases a surplus copy once the record's holders have confirmed theirs.
#pragma once

#include "base/time.hpp"
#include "objects/broadcaster.hpp"
#include "objects/context.hpp"
#include "objects/coordinator.hpp"
#include "objects/record_store.hpp"
#include "objects/roster.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>

namespace waggle::objects {

/// Work comes from records that change, and from sweeps over the table. A sweep runs in small
/// steps: after the membership changes, and otherwise seldom.
class Repairer {
 public:
  Repairer(Context& context, const Roster& roster, RecordStore& store, Coordinator& coordinator,
           Broadcaster& broadcaster);

  void members_changed(const Roster::Change& change);
  /// Has the object looked at soon.
  void suspect(std::string name);
  void advance();
  [[nodiscard]] TimePoint deadline() const;

 private:
  /// Starts a repair if the entry needs one. Returns the work done, in pieces looked at.
  std::size_t inspect(const RecordTable::Entry& entry);
  void finished(const std::string& name, Coordinator::Outcome outcome);
  void take_due_losses();
  /// Sweeps by `time` at the latest.
  void sweep_by(TimePoint time);

  Context& context_;
  const Roster& roster_;
  RecordStore& store_;
  Coordinator& coordinator_;
  Broadcaster& broadcaster_;
  std::deque<std::string> suspects_;
  std::set<std::string> repairing_;
  std::optional<std::string> sweep_next_;  ///< the name at which the running sweep continues
  TimePoint next_sweep_{};
  std::deque<TimePoint> losses_due_;  ///< when departed members count as lost; ascending
  TimePoint next_step_{};
};

}  // namespace waggle::objects
