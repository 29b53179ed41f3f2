// The deadlines of many objects, so that a core finds the next one without visiting them all.
#pragma once

#include "base/time.hpp"

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle {

/// At most one deadline for each key. Cost: O(log keys) for each key that a call concerns.
template <typename Key>
class Deadlines {
 public:
  /// @param deadline  nullopt removes the key
  void set(const Key& key, std::optional<TimePoint> deadline) {
    const auto old = by_key_.find(key);
    if (old == by_key_.end()) {
      if (!deadline) return;
      by_key_.emplace(key, *deadline);
      by_time_.emplace(*deadline, key);
    } else if (!deadline) {
      by_time_.erase({old->second, key});
      by_key_.erase(old);
    } else if (old->second != *deadline) {
      auto entry = by_time_.extract({old->second, key});
      entry.value().first = old->second = *deadline;
      by_time_.insert(std::move(entry));
    }
  }

  [[nodiscard]] std::optional<TimePoint> find(const Key& key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? std::nullopt : std::optional(found->second);
  }
  [[nodiscard]] std::optional<TimePoint> next() const {
    return by_time_.empty() ? std::nullopt : std::optional(by_time_.begin()->first);
  }
  /// The keys that are due at `now`, earliest first. They keep their deadlines.
  [[nodiscard]] std::vector<Key> due(TimePoint now) const {
    std::vector<Key> keys;
    for (auto entry = by_time_.begin(); entry != by_time_.end() && entry->first <= now; ++entry)
      keys.push_back(entry->second);
    return keys;
  }

 private:
  std::map<Key, TimePoint> by_key_;
  std::set<std::pair<TimePoint, Key>> by_time_;
};

}  // namespace waggle
