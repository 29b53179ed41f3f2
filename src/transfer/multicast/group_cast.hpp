// What a swarm sends to the cluster's multicast group, and when it had better not: a datagram makes
// way for nobody, so who begins late or has a slow link gets nothing else on it.
#pragma once

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"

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
  /// Who sends nothing for so long has nothing to send.
  static constexpr Duration pause = std::chrono::milliseconds(500);

  /// A frame of the blob came by the group.
  void heard(TimePoint now) { heard_ = now; }
  [[nodiscard]] bool is_heard(TimePoint now) const { return now - heard_ < pause; }
  void sent(TimePoint now, std::uint32_t bytes) {
    if (!first_) first_ = now;
    if (now - *first_ > first_lasts) credit_ = std::min(credit_, credit_max);
    last_ = now;
    if (now - counted_from_ >= counted_for) {
      counted_from_ = now;
      counted_before_ = std::exchange(counted_, 0);
      refused_ = 0;
    }
    counted_ += bytes;
    if (credit_ < credit_max) credit_ = std::min(credit_max, credit_ + bytes / again_one_in);
  }
  [[nodiscard]] bool is_flowing(TimePoint now) const { return now - last_ < pause; }
  [[nodiscard]] bool rests(TimePoint now) const { return now < rests_until_; }
  /// Who began late gets what left before from peers, and needs room on its link: the sender halves
  /// its pace. For long: then the blob is better off on sessions.
  void make_room(TimePoint now) {
    if (now < rests_until_) return;
    if (now >= room_until_) room_since_ = now;
    room_until_ = now + room_for;
    if (now - room_since_ >= room_max) leave(now);
  }
  [[nodiscard]] bool makes_room(TimePoint now) const { return now < room_until_; }

  /// Somebody lacks this frame. @return whether it is to be sent again
  [[nodiscard]] bool take(TimePoint now, ChunkIndex chunk, std::uint32_t offset,
                          std::uint32_t length) {
    if (rests(now)) return false;
    std::erase_if(again_, [&](const auto& frame) { return now - frame.second >= one_time; });
    if (!again_.try_emplace({chunk, offset}, now).second) return false;
    if (credit_ >= length) {
      credit_ -= length;
      if (credit_ >= credit_max / 2) short_since_.reset();
      return true;
    }
    again_.erase({chunk, offset});
    refused_ += length;
    if (!short_since_) short_since_ = now;
    // Somebody lost nearly all: its link is much slower.
    const bool is_hopeless = refused_ >= std::max({counted_, counted_before_, hopeless_min});
    if (is_hopeless || now - *short_since_ >= short_for) {
      leave(now);
      credit_ = credit_max;
      short_since_.reset();
    }
    return false;
  }

 private:
  void leave(TimePoint now) {
    rests_until_ = now + rest_;
    rest_ = std::min(2 * rest_, rest_max);
    room_until_ = now;
  }
  /// All links are full: a few frames at once are lost again, and others with them.
  static constexpr std::uint64_t credit_max = 64 * limits::KiB;
  /// Not everybody wants the blob yet when its first frames leave.
  static constexpr std::uint64_t credit_first = limits::MiB;
  static constexpr Duration first_lasts = std::chrono::milliseconds(1500);
  static constexpr Duration short_for = std::chrono::seconds(3);
  static constexpr Duration counted_for = std::chrono::seconds(1);
  static constexpr std::uint64_t hopeless_min = limits::MiB;
  static constexpr std::uint32_t again_one_in = 64;  ///< bytes
  static constexpr Duration room_for = std::chrono::seconds(1);
  static constexpr Duration room_max = std::chrono::seconds(30);
  static constexpr Duration rest_first = std::chrono::seconds(30);
  static constexpr Duration rest_max = std::chrono::minutes(5);
  /// All that lack the frame say so within this time.
  static constexpr Duration one_time = std::chrono::milliseconds(300);

  TimePoint last_{Duration::min() / 2};
  TimePoint heard_{Duration::min() / 2};
  std::optional<TimePoint> first_;
  std::uint64_t credit_ = credit_first;
  std::optional<TimePoint> short_since_;  ///< others lack more than may be sent again
  TimePoint counted_from_{Duration::min() / 2};
  std::uint64_t counted_ = 0, refused_ = 0;  ///< bytes since: what left, and was not sent again
  std::uint64_t counted_before_ = 0;
  TimePoint rests_until_{Duration::min() / 2};
  TimePoint room_since_{}, room_until_{};
  Duration rest_ = rest_first;  ///< the next one
  std::map<std::pair<ChunkIndex, std::uint32_t>, TimePoint> again_;
};

}  // namespace waggle::transfer
