// The complete blobs that the other end of one session has opened. Used by the exchange and the
// blob server.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// A peer sends no CLOSE after it completes a blob, so entries outlive their use. A peer runs at
/// most limits::swarms_max swarms; beyond that many entries the least recently used ones are
/// dropped.
class ServedBlobs {
 public:
  /// Cost O(log n), amortized: a sixteenth of the entries is dropped at once.
  void add(const SwarmTag& tag, const Digest& digest) {
    entries_.insert_or_assign(tag, Entry{digest, ++uses_});
    if (entries_.size() <= limits::swarms_max + limits::swarms_max / 16) return;
    std::vector<std::uint64_t> uses;
    uses.reserve(entries_.size());
    for (const auto& [key, entry] : entries_) uses.push_back(entry.used);
    const auto kept = uses.begin() + limits::swarms_max / 16;
    std::ranges::nth_element(uses, kept);
    std::erase_if(entries_, [oldest = *kept](const auto& one) { return one.second.used < oldest; });
  }
  /// Returns the digest that was opened under `tag`, and marks the entry as used.
  [[nodiscard]] std::optional<Digest> use(const SwarmTag& tag) {
    const auto found = entries_.find(tag);
    if (found == entries_.end()) return std::nullopt;
    found->second.used = ++uses_;
    return found->second.digest;
  }
  void erase(const SwarmTag& tag) { entries_.erase(tag); }
  void clear() { entries_.clear(); }
  [[nodiscard]] bool contains(const SwarmTag& tag) const { return entries_.contains(tag); }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    Digest digest;
    std::uint64_t used = 0;
  };
  std::map<SwarmTag, Entry> entries_;
  std::uint64_t uses_ = 0;
};

}  // namespace waggle::transfer
