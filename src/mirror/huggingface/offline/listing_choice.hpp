// Chooses among the stored listings of one revision. A core; design: docs/internals/huggingface.md.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace waggle::mirror {

using IsAvailable = std::function<bool(const Digest&)>;

/// True if the cluster still has every file that the listing offers.
[[nodiscard]] bool is_complete(const StoredListing& listing, const IsAvailable& is_available);
/// True if its maker has left files out.
[[nodiscard]] bool is_selection(const StoredListing& listing);
/// True if `pinned` is complete, and `latest` cannot deliver one of its paths or has lost an added
/// file. A path that a complete `latest` does not list was deleted, and does not count.
[[nodiscard]] bool offers_more(const StoredListing& pinned, const StoredListing& latest,
                               const IsAvailable& is_available);

/// The results of checks that visit each file of a listing. They hold in proportion to their cost,
/// so that a large repository is not walked for every request, and a small one is always current.
template <typename Value>
class RecentChecks {
 public:
  static constexpr Duration valid_per_file = std::chrono::microseconds(100);

  [[nodiscard]] std::optional<Value> find(TimePoint now, const std::string& key) const {
    const auto found = results_.find(key);
    if (found == results_.end() || found->second.until <= now) return std::nullopt;
    return found->second.value;
  }
  void insert(TimePoint now, const std::string& key, const StoredListing& listing, Value value) {
    std::erase_if(results_, [now](const auto& entry) { return entry.second.until <= now; });
    results_[key] = {value, now + valid_per_file * std::ssize(listing.entries)};
  }

 private:
  struct Checked {
    Value value;
    TimePoint until;
  };

  std::map<std::string, Checked> results_;
};

}  // namespace waggle::mirror
