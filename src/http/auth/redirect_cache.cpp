// Expired entries are removed when a new one is added.
#include "http/auth/redirect_cache.hpp"

#include <utility>

namespace waggle::mirror {

std::optional<RedirectCache::Target> RedirectCache::find(TimePoint now,
                                                         const std::string& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end() || now >= found->second.until) return std::nullopt;
  return found->second.target;
}

void RedirectCache::remember(TimePoint now, const std::string& key, Target target) {
  std::erase_if(entries_, [now](const auto& entry) { return now >= entry.second.until; });
  if (entries_.size() < entries_max)
    entries_.try_emplace(key, Entry{std::move(target), now + kept_for});
}

void RedirectCache::drop(const std::string& key) {
  if (const auto found = entries_.find(key); found != entries_.end()) found->second.target.reset();
}

}  // namespace waggle::mirror
