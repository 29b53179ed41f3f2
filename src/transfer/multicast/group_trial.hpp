// Whether one more node is to fetch what the cluster's multicast group brings to all. Who fetches
// first may have a slow link, or upstream a limit for each connection: then a second one makes the
// blob come faster. Otherwise both fill links that are full, where TCP and datagrams do each other
// harm.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <utility>

namespace waggle::transfer {

/// Now and then one of those that hear the group begins to fetch, too: in silence for a moment, and
/// it stays if more comes by it; both use sessions then (group_floor.hpp). Till then nothing of it
/// leaves, and all others go on as before. No clock.
class GroupTrial {
 public:
  GroupTrial() = default;
  explicit GroupTrial(const SwarmTuning::GroupTrial& tuning) : tuning_(&tuning) {}

  /// Say it several times a second.
  /// @param total  bytes of the blob that have come so far, without those of a trial
  void measure(TimePoint now, std::uint64_t total) {
    if (now - last_.at >= tuning_->window) before_ = std::exchange(last_, {now, total});
  }
  /// `node` fetches, and is heard or is this one. O(nodes that fetch)
  void fetches(TimePoint now, const NodeId& node) {
    std::erase_if(seen_,
                  [&](const auto& entry) { return now - entry.second >= tuning_->gone_after; });
    if (seen_.empty()) since_ = now;
    seen_[node] = now;
  }
  /// Whose turn it is to try, of those that hear the group: all agree without a word, since one
  /// after the other would cost as much as going on together. O(others)
  [[nodiscard]] bool is_next(TimePoint now, const NodeId& self,
                             std::span<const NodeId> others) const {
    if (now < rests_until_ || seen_.empty()) return false;
    if (seen_.contains(self)) return true;  // it goes on
    const auto turn = static_cast<std::uint64_t>((now - since_) / tuning_->rest);
    const std::uint64_t lot = mix_seed(seen_.begin()->first.prefix() + turn);
    const auto place = [&](const NodeId& node) { return mix_seed(node.prefix() ^ lot); };
    return std::ranges::none_of(others, [&](const NodeId& other) {
      return !seen_.contains(other) && place(other) < place(self);
    });
  }
  /// The first bytes that `self` asked for are here, while the group flows. Who has fetched lately
  /// is no newcomer.
  void begin(TimePoint now, const NodeId& self, std::uint64_t total) {
    if (is_on_ || seen_.contains(self)) return;
    is_on_ = true;
    began_ = {now, total};
    rate_alone_ = before_.rate(began_);
  }
  [[nodiscard]] bool is_on() const { return is_on_; }
  [[nodiscard]] bool is_due(TimePoint now) const {
    return is_on_ && now - began_.at >= tuning_->lasts;
  }
  /// @param own  bytes that came by the trial
  /// @return whether it brings less than half of what each of the others does: then it is to end
  [[nodiscard]] bool end(TimePoint now, const NodeId& self, std::uint64_t total,
                         std::uint64_t own) {
    is_on_ = false;
    const auto others = std::ranges::count_if(seen_, [&](const auto& entry) {
      return entry.first != self && now - entry.second < 2 * tuning_->lasts;
    });
    // What came before may have begun just then.
    const double alone = std::max(rate_alone_, began_.rate({now, total}));
    const double together = began_.rate({now, total + own});
    const bool is_useless =
        others > 0 && together < (1 + tuning_->share_min / static_cast<double>(others)) * alone;
    if (!is_useless) return false;
    rests_until_ = now + tuning_->rest;
    seen_.erase(self);
    return true;
  }

 private:
  struct Mark {
    TimePoint at{Duration::min() / 4};
    std::uint64_t bytes = 0;
    /// Bytes per second from here to there.
    [[nodiscard]] double rate(const Mark& later) const {
      const double passed = std::max(to_seconds(later.at - at), 0.001);
      return static_cast<double>(later.bytes - bytes) / passed;
    }
  };

  const SwarmTuning::GroupTrial* tuning_ = &default_swarm_tuning.group_trial;
  std::map<NodeId, TimePoint> seen_;  ///< who fetches, and when it was heard last
  TimePoint since_{};                 ///< somebody does, without a pause
  Mark last_, before_;                ///< one and two windows ago
  Mark began_;                        ///< the trial
  double rate_alone_ = 0;
  bool is_on_ = false;
  TimePoint rests_until_{Duration::min() / 2};
};

}  // namespace waggle::transfer
