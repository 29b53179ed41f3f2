// OriginLedger: what all swarms of a node know about each origin.
#include "transfer/origin/origin_ledger.hpp"

#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

std::shared_ptr<OriginWindow> OriginLedger::window(const std::string& origin) {
  if (const auto* known = find_in(windows_, origin)) return *known;
  if (windows_.size() >= limits::host_books_max)
    std::erase_if(windows_, [](const auto& entry) { return entry.second.use_count() == 1; });
  return windows_[origin] = std::make_shared<OriginWindow>(tuning_, requests_max_);
}

content::OriginPace OriginLedger::pace(const std::string& origin) const {
  const auto* known = find_in(windows_, origin);
  return known == nullptr ? content::OriginPace() : (*known)->pace();
}

std::size_t OriginLedger::place_count() const {
  std::size_t count = 0;
  for (const auto& [origin, window] : windows_) count += window->place_count();
  return count;
}

std::uint64_t OriginLedger::bytes(const std::string& origin) const {
  const std::uint64_t* bytes = find_in(bytes_, origin);
  return bytes == nullptr ? 0 : *bytes;
}

void OriginLedger::mark_down(TimePoint now, const std::string& origin) {
  std::erase_if(down_since_, [&](const auto& entry) { return now - entry.second >= down_for_; });
  if (down_since_.size() < limits::swarms_max) down_since_.try_emplace(origin, now);
}

bool OriginLedger::was_down(TimePoint now, const std::string& origin, TimePoint before) const {
  const TimePoint* since = find_in(down_since_, origin);
  return since != nullptr && *since <= before && now - *since < down_for_;
}

}  // namespace waggle::transfer
