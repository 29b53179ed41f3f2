// What a swarm sends to the cluster's multicast group, and when it had better not: a datagram makes
// way for nobody, so who begins late or has a slow link gets nothing else on it.
#pragma once

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace waggle::transfer {

/// The group is for those that keep up. What few lack of it is sent again, for all; when they lack
/// more than a small share, the blob goes on sessions for a while. Each call O(frames lately sent
/// again).
class GroupCast {
 public:
  GroupCast() = default;
  explicit GroupCast(const SwarmTuning::GroupCast& tuning) : tuning_(&tuning) {}

  /// A frame of the blob came by the group.
  void heard(TimePoint now) { heard_ = now; }
  [[nodiscard]] bool is_heard(TimePoint now) const { return now - heard_ < tuning_->pause; }
  void sent(TimePoint now, std::uint32_t bytes) {
    if (!first_) first_ = now;
    if (now - *first_ > tuning_->first_lasts) credit_ = std::min(credit_, tuning_->credit_max);
    last_ = now;
    if (now - counted_from_ >= tuning_->counted_for) {
      counted_from_ = now;
      counted_before_ = std::exchange(counted_, 0);
      refused_ = 0;
    }
    counted_ += bytes;
    if (credit_ < tuning_->credit_max)
      credit_ = std::min(tuning_->credit_max, credit_ + bytes / tuning_->again_one_in);
  }
  [[nodiscard]] bool is_flowing(TimePoint now) const { return now - last_ < tuning_->pause; }
  [[nodiscard]] bool rests(TimePoint now) const { return now < rests_until_; }
  /// Who began late gets what left before from peers, and needs room on its link: the sender halves
  /// its pace. For long: then the blob is better off on sessions.
  void make_room(TimePoint now) {
    if (now < rests_until_) return;
    if (now >= room_until_) room_since_ = now;
    room_until_ = now + tuning_->room_for;
    if (now - room_since_ >= tuning_->room_max) leave(now);
  }
  [[nodiscard]] bool makes_room(TimePoint now) const { return now < room_until_; }

  /// Somebody lacks this frame. @return whether it is to be sent again
  [[nodiscard]] bool take(TimePoint now, ChunkIndex chunk, std::uint32_t offset,
                          std::uint32_t length) {
    if (rests(now)) return false;
    std::erase_if(again_,
                  [&](const auto& frame) { return now - frame.second >= tuning_->one_time; });
    if (!again_.try_emplace({chunk, offset}, now).second) return false;
    if (credit_ >= length) {
      credit_ -= length;
      if (credit_ >= tuning_->credit_max / 2) short_since_.reset();
      return true;
    }
    again_.erase({chunk, offset});
    refused_ += length;
    if (!short_since_) short_since_ = now;
    // Somebody lost nearly all: its link is much slower.
    const bool is_hopeless =
        refused_ >= std::max({counted_, counted_before_, tuning_->hopeless_min});
    if (is_hopeless || now - *short_since_ >= tuning_->short_for) {
      leave(now);
      credit_ = tuning_->credit_max;
      short_since_.reset();
    }
    return false;
  }

 private:
  void leave(TimePoint now) {
    rests_until_ = now + rest_;
    rest_ = std::min(2 * rest_, tuning_->rest_max);
    room_until_ = now;
  }

  const SwarmTuning::GroupCast* tuning_ = &default_swarm_tuning.group_cast;
  TimePoint last_{Duration::min() / 2};
  TimePoint heard_{Duration::min() / 2};
  std::optional<TimePoint> first_;
  std::uint64_t credit_ = tuning_->credit_first;
  std::optional<TimePoint> short_since_;  ///< others lack more than may be sent again
  TimePoint counted_from_{Duration::min() / 2};
  std::uint64_t counted_ = 0, refused_ = 0;  ///< bytes since: what left, and was not sent again
  std::uint64_t counted_before_ = 0;
  TimePoint rests_until_{Duration::min() / 2};
  TimePoint room_since_{}, room_until_{};
  Duration rest_ = tuning_->rest_first;  ///< the next one
  std::map<std::pair<ChunkIndex, std::uint32_t>, TimePoint> again_;
};

}  // namespace waggle::transfer
