// What all swarms of a node know about each origin: the bytes taken from it, its window of
// requests, and whether it was down a moment ago.
#pragma once

#include "base/time.hpp"
#include "transfer/permits/origin_window.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace waggle::transfer {

class OriginLedger {
 public:
  /// @param tuning, requests_max  as for OriginWindow
  OriginLedger(Duration down_for, const ConcurrencyTuning& tuning, std::uint32_t requests_max)
      : down_for_(down_for), tuning_(tuning), requests_max_(requests_max) {}

  /// Creates the window if there is none. Beyond limits::host_books_max, unused ones are forgotten.
  [[nodiscard]] std::shared_ptr<OriginWindow> window(const std::string& origin);
  /// See OriginWindow::pace. Creates no window.
  [[nodiscard]] content::OriginPace pace(const std::string& origin) const;

  /// The sum of OriginWindow::place_count.
  [[nodiscard]] std::size_t place_count() const;

  void add_bytes(const std::string& origin, std::uint64_t bytes) { bytes_[origin] += bytes; }
  [[nodiscard]] std::uint64_t bytes(const std::string& origin) const;
  /// The origin gave a swarm nothing for some time, so later swarms give up after one failure.
  void mark_down(TimePoint now, const std::string& origin);
  void mark_up(const std::string& origin) { down_since_.erase(origin); }
  /// True if the origin was marked as down no later than `before`, and the mark has not expired.
  [[nodiscard]] bool was_down(TimePoint now, const std::string& origin, TimePoint before) const;

 private:
  const Duration down_for_;
  const ConcurrencyTuning& tuning_;
  const std::uint32_t requests_max_;
  std::map<std::string, std::shared_ptr<OriginWindow>> windows_;
  std::map<std::string, std::uint64_t> bytes_;
  std::map<std::string, TimePoint> down_since_;
};

}  // namespace waggle::transfer
