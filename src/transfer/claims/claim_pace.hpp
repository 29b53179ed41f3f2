// How many extents are fetched from upstream at once, by all nodes together: of one blob (its
// registrar counts) and from one host (host_book.hpp). Few: then blobs come nearly in order, for
// readers and for the running proof; more as long as that makes them come faster.
#pragma once

#include "base/time.hpp"
#include "transfer/claims/claims_tuning.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace waggle::transfer {

class ClaimPace {
 public:
  static constexpr std::size_t windows_kept = 5;

  explicit ClaimPace(std::uint32_t begin = ConcurrencyTuning{}.initial_limit,
                     const ConcurrencyTuning& tuning = {})
      : tuning_(tuning), limit_(begin), rest_(tuning.first_probe_windows) {}

  [[nodiscard]] std::uint32_t limit() const { return limit_; }
  /// How often one more was tried, and whether the last one may still show that it brings more.
  [[nodiscard]] std::uint32_t trials() const { return trials_; }
  [[nodiscard]] bool is_trying() const { return trial_since_.has_value(); }
  /// All claims together in the best of the last `windows_kept` windows, bytes per second; 0 before
  /// the first has passed. Not the best ever: other blobs may share the host by now.
  [[nodiscard]] double lately() const { return *std::max_element(lately_.begin(), lately_.end()); }
  /// So many are under way anyhow: growth goes on from there.
  void reach(std::uint32_t count) { limit_ = std::max(limit_, count); }
  /// After two windows one more is tried, and the next as soon as the rate has risen.
  /// @param received  bytes that claimants have told of since the begin
  /// @param is_full  limit() extents are under way, and somebody waits for another
  /// @param under_way  how many are: one that brought nothing may go on all the same
  /// @param links_full  most of those who wait could take no more: a trial is put off, by
  ///                    `probe_backoff_windows` at most, for other traffic may fill the links
  void update(TimePoint now, std::uint64_t received, bool is_full, std::size_t under_way = 0,
              bool links_full = false) {
    if (!lately_from_ || received == 0) lately_from_ = grows_from_ = told_ = Mark{now, received};
    was_full_ = was_full_ || is_full;
    if (now - lately_from_->at >= tuning_.window) {
      std::shift_right(lately_.begin(), lately_.end(), 1);
      lately_.front() = lately_from_->rate({now, received});
      lately_from_ = Mark{now, received};
    }
    // Claimants tell in steps: growth is measured from one to another.
    if (received == told_.bytes) return;
    told_ = Mark{now, received};
    // Who begins alone may have a narrow link itself: the second one comes soon in any case.
    const bool is_first = limit_ == 1 && trials_ == 0;
    const bool is_slow = !is_first && received - grows_from_.bytes < tuning_.window_bytes;
    if (now - grows_from_.at < (is_slow ? tuning_.slow_window : tuning_.window)) return;
    if (std::exchange(was_full_, false))
      try_more(now, grows_from_.rate(told_), under_way, links_full);
    grows_from_ = told_;
  }

 private:
  /// @param rate  of the window that ends, in which all places were taken
  void try_more(TimePoint now, double rate, std::size_t under_way, bool links_full) {
    const double enough =
        std::max(tuning_.probe_gain_min, 1 + tuning_.probe_share_min / std::max(1.0, limit_ - 1.0));
    const bool has_risen = rate > enough * before_;
    if (trial_since_ && !has_risen) {
      if (now - *trial_since_ < tuning_.probe_time) return;
      --limit_;
      trial_since_.reset();
      rest_ = tuning_.probe_backoff_windows;
      rests_since_ = now;
    } else if (trial_since_ || --rest_ <= (links_full ? -tuning_.probe_backoff_windows : 0) ||
               has_rested(now, rate)) {
      before_ = rate;
      limit_ = std::max(limit_, static_cast<std::uint32_t>(under_way)) + 1;
      ++trials_;
      trial_since_ = now;
    }
  }

  [[nodiscard]] bool has_rested(TimePoint now, double rate) const {
    return rests_since_ && rate < tuning_.slow_rate &&
           now - *rests_since_ >= tuning_.slow_probe_backoff;
  }

  struct Mark {
    TimePoint at;
    std::uint64_t bytes = 0;  ///< received by then
    /// Bytes per second from here to there.
    [[nodiscard]] double rate(const Mark& later) const {
      return static_cast<double>(later.bytes - bytes) / to_seconds(later.at - at);
    }
  };

  ConcurrencyTuning tuning_;
  std::uint32_t limit_;
  std::uint32_t trials_ = 0;
  Mark told_{};                                ///< when `received` changed last
  std::optional<Mark> lately_from_;            ///< where the windows of lately() begin
  Mark grows_from_{};                          ///< and those that limit() grows by
  double before_ = 0;                          ///< bytes per second before the trial
  std::array<double, windows_kept> lately_{};  ///< of the last ones, newest first
  bool was_full_ = false;
  std::optional<TimePoint> trial_since_;  ///< the last one has not shown yet what it brings
  int rest_;  ///< windows until the next trial; the first one holds the begin
  std::optional<TimePoint> rests_since_;  ///< after one that brought nothing
};

}  // namespace waggle::transfer
