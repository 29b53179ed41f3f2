// FetchTable: the origin requests that one swarm has under way, and the flow-control window that
// limits them.
#include "transfer/origin/fetch_table.hpp"

#include <algorithm>

namespace waggle::transfer {

SwarmFetch* FetchTable::find_running(FetchId id) {
  SwarmFetch* fetch = find(id);
  return fetch != nullptr && !fetch->canceled ? fetch : nullptr;
}

bool FetchTable::covers(std::uint32_t chunk) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled && chunk >= fetch.next && chunk < fetch.end;
  });
}

bool FetchTable::is_fetching() const {
  return std::ranges::any_of(fetches_, [](const auto& entry) { return !entry.second.canceled; });
}

bool FetchTable::is_open(ExtentIndex extent) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    return entry.second.is_open() && entry.second.extent == extent;
  });
}

bool FetchTable::is_fetching(ExtentIndex extent) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled && fetch.extent == extent && fetch.kind != FetchKind::bypass;
  });
}

}  // namespace waggle::transfer
