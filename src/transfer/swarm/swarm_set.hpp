// The open swarms of a node, and which of them the exchange has to visit. An input therefore costs
// the same however many swarms are open.
#pragma once

#include "base/deadlines.hpp"
#include "transfer/swarm/swarm.hpp"

#include <boost/container/flat_set.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// A swarm can be changed only through wake() and its like, which have it visited by settle().
class SwarmSet {
 public:
  using Swarms = std::map<SwarmId, std::unique_ptr<Swarm>>;

  void add(std::unique_ptr<Swarm> swarm);
  /// Null if there is no such swarm.
  [[nodiscard]] Swarm* wake(std::optional<SwarmId> id);
  [[nodiscard]] const Swarms& wake_all();
  [[nodiscard]] std::vector<Swarm*> wake_due(TimePoint now);
  /// Wakes the swarms that wait for something that all share: see Swarm::is_waiting().
  void wake_waiting() { woken_.insert(waiting_.begin(), waiting_.end()); }
  /// Settles the woken swarms in the order of their ids, but starving ones first. Those that end
  /// stay woken.
  void settle(TimePoint now);
  /// Shows each swarm that has ended to `ended`, and destroys it. What it has taken is then free,
  /// so the waiting swarms are woken.
  void destroy_ended(const std::function<void(const Swarm&)>& ended);

  [[nodiscard]] const Swarm* find(std::optional<SwarmId> id) const;
  [[nodiscard]] std::optional<SwarmId> id_of(const SwarmTag& tag) const;
  /// For reading only.
  [[nodiscard]] const Swarms& all() const { return swarms_; }
  [[nodiscard]] bool has_woken() const { return !woken_.empty(); }
  /// As of each swarm's last settle().
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const { return deadlines_.next(); }
  void check_invariants() const;

 private:
  Swarms swarms_;
  std::map<SwarmTag, SwarmId> ids_;
  boost::container::flat_set<SwarmId> woken_;
  boost::container::flat_set<SwarmId> waiting_;
  Deadlines<SwarmId> deadlines_;
  std::vector<std::pair<TimePoint, SwarmId>> order_;  ///< of settle(), kept for its memory
};

}  // namespace waggle::transfer
