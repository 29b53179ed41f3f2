// Who hears what this node sends to the cluster's multicast group. A switch may not pass multicast
// on, or stop to after minutes, and nobody says so: who hears it does.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace waggle::transfer {

/// Everybody is taken for a listener at first; who does not say so while things are being sent
/// counts as deaf, for minutes or until it does. O(log members) each.
class GroupListeners {
 public:
  GroupListeners() = default;
  explicit GroupListeners(const SwarmTuning::GroupListeners& tuning) : tuning_(&tuning) {}

  /// Something has left for the group.
  void sent(TimePoint now) {
    if (now - last_sent_ > tuning_->pause) began_ = now;
    last_sent_ = now;
  }
  /// `node` says that it hears this one.
  void heard(TimePoint now, const NodeId& node) {
    is_heard_ = true;
    Listener& listener = listeners_[node];
    if (!listener.since || now > listener.expected_by) listener.since = now;
    listener.expected_by = now + 2 * tuning_->hear_period + tuning_->patience_first;
    listener.deaf_until = TimePoint{};
  }
  /// This node hears somebody: the network carries the group.
  void hears_another() { is_carried_ = true; }
  /// It has heard this one from then on, at the latest, without a pause.
  [[nodiscard]] bool has_heard_since(const NodeId& node, TimePoint then) const {
    const auto found = listeners_.find(node);
    return found != listeners_.end() && found->second.since && *found->second.since <= then;
  }
  [[nodiscard]] bool has_any() const { return is_heard_; }  ///< somebody has said so
  void forget(const NodeId& node) { listeners_.erase(node); }

  [[nodiscard]] bool is_deaf(TimePoint now, const NodeId& node) {
    Listener& listener =
        listeners_.try_emplace(node, Listener{{}, now + tuning_->patience_first, TimePoint{}})
            .first->second;
    if (now < listener.deaf_until) return true;
    // Nothing was sent that it could have heard.
    if (now - last_sent_ > tuning_->pause)
      listener.expected_by = std::max(listener.expected_by, now + tuning_->patience_first);
    const bool goes_nowhere =
        !is_heard_ && !is_carried_ && last_sent_ - began_ >= tuning_->patience_with_all;
    if (now <= listener.expected_by && !goes_nowhere) return false;
    listener.deaf_until = now + tuning_->deaf_for;
    listener.expected_by = listener.deaf_until + tuning_->patience_first;
    return true;
  }

 private:
  struct Listener {
    std::optional<TimePoint> since{};  ///< it says that it hears
    TimePoint expected_by{};           ///< or it is deaf
    TimePoint deaf_until{};
  };

  const SwarmTuning::GroupListeners* tuning_ = &default_swarm_tuning.group_listeners;
  std::map<NodeId, Listener> listeners_;
  TimePoint began_{}, last_sent_{};  ///< sending, without a pause
  bool is_heard_ = false;            ///< by anybody, since this node began
  bool is_carried_ = false;
};

}  // namespace waggle::transfer
