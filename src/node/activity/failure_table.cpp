// A list by age, with an index for replacing entries.
#include "node/activity/failure_table.hpp"

#include <algorithm>

namespace waggle::node {

void FailureTable::add(Failure failure) {
  const auto [entry, is_new] = by_key_.try_emplace(Key(failure.name, failure.digest));
  if (!is_new) newest_first_.erase(entry->second);
  newest_first_.push_front(std::move(failure));
  entry->second = newest_first_.begin();
  if (newest_first_.size() <= entries_max) return;
  by_key_.erase(Key(newest_first_.back().name, newest_first_.back().digest));
  newest_first_.pop_back();
}

const Failure* FailureTable::last_of(const Digest& digest) const {
  const auto found = std::ranges::find_if(
      newest_first_, [&](const Failure& failure) { return failure.digest == digest; });
  return found == newest_first_.end() ? nullptr : &*found;
}

const Failure* FailureTable::last_of(std::string_view name) const {
  if (name.empty()) return nullptr;
  const auto found = std::ranges::find_if(newest_first_, [&](const Failure& failure) {
    if (!failure.name.starts_with(name)) return false;
    if (failure.name.size() == name.size() || name.ends_with('/')) return true;
    // "docker.io/org/app/tools" is another image than "docker.io/org/app".
    return failure.name[name.size()] == (failure.protocol == content::Protocol::oci ? ':' : '/');
  });
  return found == newest_first_.end() ? nullptr : &*found;
}

}  // namespace waggle::node
