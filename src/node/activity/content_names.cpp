// A map with a queue for eviction.
#include "node/activity/content_names.hpp"

namespace waggle::node {

void ContentNames::set(const Digest& digest, std::string_view name) {
  constexpr std::size_t entry_bytes = sizeof(Table::value_type) + 8 * sizeof(void*);
  if (name.empty()) return;
  const auto [entry, is_new] = names_.try_emplace(digest);
  if (is_new) oldest_first_.push_back(entry);
  name_bytes_ = name_bytes_ - entry->second.size() + name.size();
  entry->second = std::string(name);
  while (name_bytes_ + names_.size() * entry_bytes > memory_bytes_max) {
    name_bytes_ -= oldest_first_.front()->second.size();
    names_.erase(oldest_first_.front());
    oldest_first_.pop_front();
  }
}

std::string_view ContentNames::find(const Digest& digest) const {
  const auto found = names_.find(digest);
  return found == names_.end() ? std::string_view() : std::string_view(found->second);
}

}  // namespace waggle::node
