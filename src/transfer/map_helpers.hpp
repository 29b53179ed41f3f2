// Look-ups in maps that the parts of a swarm share.
#pragma once

#include <algorithm>
#include <cstddef>

namespace waggle::transfer {

/// A pointer to the value stored under `key`, or nullptr.
template <typename Map>
[[nodiscard]] auto* find_in(Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

/// The number of values in the map that satisfy `matches`.
template <typename Map, typename Predicate>
[[nodiscard]] std::size_t count_values(const Map& map, const Predicate& matches) {
  return static_cast<std::size_t>(
      std::ranges::count_if(map, [&](const auto& entry) { return matches(entry.second); }));
}

}  // namespace waggle::transfer
