// Holders of blobs that are known from an object's record instead of the content index.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace waggle::node {

class HolderHints {
 public:
  /// Beyond this the oldest hint is dropped. It is more than a node can have swarms.
  static constexpr std::size_t entries_max = 4096;

  struct Hint {
    std::uint64_t size = 0;
    std::vector<NodeId> nodes;
  };

  void insert(const Digest& digest, Hint hint) {
    if (hints_.insert_or_assign(digest, std::move(hint)).second) by_age_.push_back(digest);
    if (by_age_.size() <= entries_max) return;
    hints_.erase(by_age_.front());
    by_age_.pop_front();
  }
  [[nodiscard]] const Hint* find(const Digest& digest) const {
    const auto found = hints_.find(digest);
    return found == hints_.end() ? nullptr : &found->second;
  }

 private:
  std::map<Digest, Hint> hints_;
  std::deque<Digest> by_age_;
};

}  // namespace waggle::node
