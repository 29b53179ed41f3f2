// A count of something scarce, such as request slots or bytes of memory, whose parts have owners.
#pragma once

#include "base/assert.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

namespace waggle {

/// The sum of its shares. A share returns its part when it is destroyed, so no path can forget to.
/// A share may outlive the tally. Not thread-safe.
class Tally {
 public:
  class Share {
   public:
    /// Empty, and of no tally.
    Share() = default;
    Share(Share&& other) noexcept
        : total_(std::move(other.total_)), count_(std::exchange(other.count_, 0)) {}
    Share& operator=(Share&& other) noexcept {
      Share replaced(std::move(other));
      std::swap(total_, replaced.total_);
      std::swap(count_, replaced.count_);
      return *this;
    }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() { give_back(count_); }

    /// @pre this share is empty, or both are of the same tally
    void add(Share other) {
      WAGGLE_ASSERT(count_ == 0 || total_ == other.total_);
      total_ = std::move(other.total_);
      count_ += std::exchange(other.count_, 0);
    }
    /// Returns a part early; at most all.
    void give_back(std::uint64_t count) {
      count = std::min(count, count_);
      count_ -= count;
      if (count > 0) *total_ -= count;
    }
    [[nodiscard]] std::uint64_t count() const { return count_; }

   private:
    friend class Tally;
    Share(std::shared_ptr<std::uint64_t> total, std::uint64_t count)
        : total_(std::move(total)), count_(count) {}

    std::shared_ptr<std::uint64_t> total_;
    std::uint64_t count_ = 0;
  };

  /// The caller checks its limit first.
  [[nodiscard]] Share take(std::uint64_t count) {
    *total_ += count;
    return {total_, count};
  }
  [[nodiscard]] std::uint64_t count() const { return *total_; }

 private:
  std::shared_ptr<std::uint64_t> total_ = std::make_shared<std::uint64_t>(0);
};

}  // namespace waggle
