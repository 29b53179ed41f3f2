// The holders that a home remembers for one key. Sans-IO.
#pragma once

#include "node/objects/segments/directory_message.hpp"

#include <boost/container/static_vector.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace waggle::node {

/// The three oldest, over which readers spread, and the latest, which may not have its copy yet.
inline constexpr std::size_t zone_holders_max = 4;

/// A home's numbers for nodes, oldest first.
using HolderList = boost::container::static_vector<std::uint16_t, DirectoryMessage::nodes_max>;

/// Appends the holder, whose copy is the most likely to exist. If its zone is full, it displaces
/// the latest of that zone. If the list is full, it displaces the latest of the largest zone.
template <typename ZoneOf>
void append_holder(HolderList& holders, std::uint16_t holder, const ZoneOf& zone_of) {
  if (holders.size() < zone_holders_max) return holders.push_back(holder);
  boost::container::static_vector<std::uint64_t, HolderList::static_capacity> zones;
  for (const std::uint16_t other : holders) zones.push_back(zone_of(other));
  const std::uint64_t own = zone_of(holder);
  const auto size_of = [&](std::uint64_t zone) {
    // The newcomer does not count against its zone's only holder.
    const auto count = static_cast<std::size_t>(std::ranges::count(zones, zone));
    return count + (zone == own && count > 1 ? 1U : 0U);
  };
  if (size_of(own) > zone_holders_max || holders.size() == HolderList::static_capacity) {
    std::size_t displaced = 0;
    for (std::size_t i = 1; i < zones.size(); ++i) {
      if (size_of(zones[i]) >= size_of(zones[displaced])) displaced = i;
    }
    holders.erase(holders.nth(displaced));
  }
  holders.push_back(holder);
}

}  // namespace waggle::node
