// What the cluster's multicast group brought of blobs before this node had begun with them.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "transfer/session/frame.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// A thousand clients that want a new blob at one moment do so within some tenths of a second, and
/// its first frames leave at once. Sent again they would hold up everybody. Bounded by
/// bytes_max; O(frames kept) when a blob begins, else O(log blobs). No clock.
class EarlyFrames {
 public:
  static constexpr std::size_t bytes_max = 4 * limits::MiB;

  struct Frame {
    TimePoint at;
    PayloadHeader header;
    Bytes data;
  };

  /// A frame that nobody here has a place for.
  void keep(TimePoint now, const PayloadHeader& header, ByteView data) {
    if (begun_.contains(header.tag)) return;  // it has come already
    frames_.push_back({now, header, Bytes(data.begin(), data.end())});
    bytes_ += data.size();
    while (bytes_ > bytes_max) drop_first();
  }
  /// A frame of this blob has found its place here.
  /// @return what came before it, in its order; nothing from the second call on
  [[nodiscard]] std::vector<Frame> begin(TimePoint now, const SwarmTag& tag) {
    if (const auto known = begun_.find(tag); known != begun_.end()) {
      known->second = now;
      return {};
    }
    begun_.emplace(tag, now);
    std::vector<Frame> early;
    std::deque<Frame> others;
    for (Frame& frame : frames_) {
      if (frame.header.tag != tag) {
        others.push_back(std::move(frame));
        continue;
      }
      bytes_ -= frame.data.size();
      early.push_back(std::move(frame));
    }
    frames_ = std::move(others);
    return early;
  }
  /// Forgets what is old. Say it now and then.
  void expire(TimePoint now) {
    while (!frames_.empty() && now - frames_.front().at >= kept_for) drop_first();
    std::erase_if(begun_, [&](const auto& entry) { return now - entry.second >= kept_for; });
  }

 private:
  static constexpr Duration kept_for = std::chrono::seconds(10);

  void drop_first() {
    bytes_ -= frames_.front().data.size();
    frames_.pop_front();
  }

  std::deque<Frame> frames_;  ///< as they came
  std::size_t bytes_ = 0;
  std::map<SwarmTag, TimePoint> begun_;  ///< and when its last frame came
};

}  // namespace waggle::transfer
