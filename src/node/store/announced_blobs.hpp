// The blobs that this node has announced, by age. The index takes only so many of one node, and a
// new blob is worth more to the cluster than the oldest one.
#pragma once

#include "base/digest.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

namespace waggle::node {

class AnnouncedBlobs {
 public:
  explicit AnnouncedBlobs(std::size_t count_max) : count_max_(count_max) {}

  /// Returns the blob that must be withdrawn to make room, if any.
  [[nodiscard]] std::optional<Digest> add(const Digest& digest) {
    if (!numbers_.try_emplace(digest, next_number_).second) return std::nullopt;
    by_age_.emplace(next_number_++, digest);
    if (numbers_.size() <= count_max_) return std::nullopt;
    const Digest oldest = by_age_.begin()->second;
    erase(oldest);
    return oldest;
  }
  void erase(const Digest& digest) {
    if (const auto entry = numbers_.extract(digest)) by_age_.erase(entry.mapped());
  }

 private:
  std::size_t count_max_;
  std::uint64_t next_number_ = 0;
  std::map<Digest, std::uint64_t> numbers_;
  std::map<std::uint64_t, Digest> by_age_;
};

}  // namespace waggle::node
