// Shared answers by key, each until its validity ends.
#pragma once

#include "base/time.hpp"
#include "content/shared_lookups.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace waggle::node {

class ValidAnswers {
 public:
  /// Beyond this, the answer that ends first is dropped.
  static constexpr std::size_t entries_max = 16'384;

  void insert(TimePoint now, std::uint64_t key, const content::SharedAnswer& answer) {
    if (const auto old = entries_.find(key); old != entries_.end())
      by_end_.erase({old->second.end, key});
    entries_.insert_or_assign(key, Entry{answer.value, now + answer.valid_for});
    by_end_.emplace(now + answer.valid_for, key);
    while (!by_end_.empty() && (by_end_.begin()->first <= now || by_end_.size() > entries_max)) {
      entries_.erase(by_end_.begin()->second);
      by_end_.erase(by_end_.begin());
    }
  }

  /// The answer with what is left of its validity.
  [[nodiscard]] std::optional<content::SharedAnswer> find(TimePoint now, std::uint64_t key) const {
    const auto found = entries_.find(key);
    if (found == entries_.end() || found->second.end <= now) return std::nullopt;
    return content::SharedAnswer{found->second.value, found->second.end - now};
  }

 private:
  struct Entry {
    content::NamedBlob value;
    TimePoint end;
  };
  std::map<std::uint64_t, Entry> entries_;
  std::set<std::pair<TimePoint, std::uint64_t>> by_end_;
};

}  // namespace waggle::node
