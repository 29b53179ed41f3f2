// Divides transfer.max_download among the response bodies that are read at once. No I/O.
#pragma once

#include "base/rate_limit.hpp"
#include "base/time.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

namespace waggle::mirror {

enum class BodyKind : std::uint8_t {
  payload,
  document,  ///< a manifest, a listing, an API response or an error
};

/// A reader takes turn_bytes() at most, and then waits until the time that spend() returns. Turns
/// shrink as more bodies wait, so that no body looks silent to its reader. Each kind has its own
/// part of a round, so a document's turn does not shrink with the number of downloads.
class DownloadTurns {
 public:
  /// @param limit  other traffic may use it too, and its rate may change at any time
  explicit DownloadTurns(std::shared_ptr<RateLimit> limit = std::make_shared<RateLimit>())
      : limit_(std::move(limit)) {}

  [[nodiscard]] std::size_t turn_bytes(TimePoint now, BodyKind kind) {
    auto& waiting = waiting_of(kind);
    while (!waiting.empty() && waiting.front() <= now) waiting.pop_front();
    const std::uint64_t rate = limit_->bytes_per_second();
    if (rate == 0) return SIZE_MAX;
    return std::clamp<std::size_t>(rate / rounds_per_second / (waiting.size() + 1), turn_bytes_min,
                                   limit_->step());
  }

  /// Counts bytes that were read at `now`. @return when they may be passed on
  [[nodiscard]] TimePoint spend(TimePoint now, BodyKind kind, std::size_t bytes) {
    const TimePoint due = limit_->spend(now, bytes);
    if (due > now) waiting_of(kind).push_back(due);
    return due;
  }

 private:
  static constexpr std::uint64_t rounds_per_second = 10;
  static constexpr std::size_t turn_bytes_min = 64;

  std::deque<TimePoint>& waiting_of(BodyKind kind) {
    return waiting_[static_cast<std::size_t>(kind)];
  }

  std::shared_ptr<RateLimit> limit_;
  std::array<std::deque<TimePoint>, 2> waiting_;  ///< when each waiting body goes on, by kind
};

}  // namespace waggle::mirror
