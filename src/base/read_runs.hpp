// The byte ranges that clients have asked of one file, and how far they justify reading ahead.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <iterator>
#include <map>

namespace waggle {

/// Adjacent ranges form a *run*, in whatever order they come. A run can end anywhere, as a rank's
/// slice does, so what is fetched beyond it is only a fraction of its length.
class ReadRuns {
 public:
  static constexpr std::uint64_t ahead_one_in = 6;

  /// True if reading ahead of so many bytes would bring the rest of the file.
  [[nodiscard]] static constexpr bool is_nearly_all(std::uint64_t bytes, std::uint64_t size) {
    return bytes + bytes / ahead_one_in >= size;
  }

  /// Where reading ahead ends, at most `ahead_bytes` beyond `end`. It moves in steps of a power of
  /// two, which keeps the requests few.
  [[nodiscard]] static constexpr std::uint64_t ahead_end(std::uint64_t end,
                                                         std::uint64_t ahead_bytes,
                                                         std::uint64_t step_max) {
    const std::uint64_t step = std::bit_floor(std::max<std::uint64_t>(step_max, 1));
    return (end + ahead_bytes) / step * step;
  }

  /// Records [begin, end). Returns the length of its run up to `end`, or 0 if it continues none.
  std::uint64_t add(std::uint64_t begin, std::uint64_t end) {
    if (begin >= end) return 0;
    if (runs_.size() >= runs_max) *this = {};
    auto next = runs_.upper_bound(begin);
    if (next != runs_.begin() && std::prev(next)->second >= begin) --next;
    std::uint64_t first = begin, last = end;
    for (; next != runs_.end() && next->first <= last; next = runs_.erase(next)) {
      first = std::min(first, next->first);
      last = std::max(last, next->second);
      bytes_ -= next->second - next->first;
    }
    runs_.emplace(first, last);
    bytes_ += last - first;
    return first < begin ? end - first : 0;
  }

  /// A byte that was asked for twice counts once.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t runs_max = 1024;  ///< beyond this the record starts over

  std::map<std::uint64_t, std::uint64_t> runs_;  ///< ends by beginnings
  std::uint64_t bytes_ = 0;
};

}  // namespace waggle
