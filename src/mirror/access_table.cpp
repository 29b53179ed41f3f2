// Verdicts age in place; room is made when it is needed.
#include "mirror/access_table.hpp"

#include "base/median.hpp"

#include <utility>
#include <vector>

namespace waggle::mirror {

AccessKey access_key(std::string_view authorization, std::string_view what) {
  // Hashed apart, so that no pair can be read as another.
  return sha256_of(as_bytes(sha256_of(as_bytes(authorization)).hex() + std::string(what)));
}

std::optional<AccessVerdict> AccessTable::find(TimePoint now, const AccessKey& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  const auto& [verdict, since] = found->second;
  if (now - since >= (verdict.allowed ? allowed_for : denied_for)) return std::nullopt;
  return verdict;
}

std::optional<AccessVerdict> AccessTable::last_approval(TimePoint now, const AccessKey& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  const auto& [verdict, since] = found->second;
  if (!verdict.allowed || now - since >= stale_for) return std::nullopt;
  return verdict;
}

void AccessTable::put(TimePoint now, const AccessKey& key, AccessVerdict verdict) {
  if (entries_.size() >= entries_max && !entries_.contains(key)) make_room(now);
  entries_[key] = {std::move(verdict), now};
}

void AccessTable::make_room(TimePoint now) {
  std::erase_if(entries_, [&](const auto& entry) {
    const auto& [verdict, since] = entry.second;
    return now - since >= (verdict.allowed ? stale_for : denied_for);
  });
  if (entries_.size() < entries_max) return;
  std::vector<TimePoint> ages;
  for (const auto& [key, entry] : entries_) ages.push_back(entry.since);
  const TimePoint limit = median(std::move(ages));
  std::erase_if(entries_, [&](const auto& entry) { return entry.second.since <= limit; });
}

}  // namespace waggle::mirror
