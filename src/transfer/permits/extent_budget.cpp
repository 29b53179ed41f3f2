// One round of sharing an origin's extents among the swarms of a node.
#include "transfer/permits/extent_budget.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

std::uint32_t ExtentBudget::limit_for(const std::vector<Claimant>& claimants, bool is_alone) const {
  if (in_flight_.normal == 0) return 0;
  const bool fetches_ahead = is_alone || std::ranges::any_of(claimants, &Claimant::reads_lazily);
  return fetches_ahead ? std::max(in_flight_.ahead, in_flight_.normal) : in_flight_.normal;
}

void ExtentBudget::update_width(TimePoint now, Origin& origin, bool has_room) const {
  if (has_room && now < origin.widen_at) return;
  origin.width = has_room ? origin.width + 1 : 1;
  origin.widen_at = now + tuning_.widen_interval;
}

// Blobs start one at a time, because idle nodes may take them meanwhile. A swarm that already asks
// goes on asking, because withdrawing a request and repeating it costs messages.
bool ExtentBudget::admit_first_byte(TimePoint now, Origin& origin, const Claimant& claimant,
                                    bool is_alone) const {
  if (claimant.is_asking || is_alone) return true;
  if (now < origin.first_byte_at) return false;
  origin.first_byte_at = now + tuning_.first_byte_interval;
  return true;
}

void ExtentBudget::share(TimePoint now, ByOrigin claimants, bool is_alone,
                         const AwaitsPermit& awaits_permit, const SetDemand& set_demand) {
  const auto waits_for_first_byte = [&](const Claimant& claimant) {
    return claimant.has_nothing && claimant.appetite > 0 && !awaits_permit(claimant.swarm);
  };
  std::erase_if(origins_, [&](const auto& entry) { return !claimants.contains(entry.first); });
  for (auto& [name, swarms] : claimants) {
    const Origin fresh{.first_byte_at = now + tuning_.first_byte_interval};
    Origin& origin = origins_.try_emplace(name, fresh).first->second;
    std::uint32_t busy = 0;
    for (const Claimant& claimant : swarms) busy += claimant.busy_extents;
    const std::uint32_t limit = limit_for(swarms, is_alone);
    const std::uint32_t room = limit - std::min(limit, busy);
    update_width(now, origin, room > 0);
    std::stable_sort(swarms.begin(), swarms.end(), [](const Claimant& a, const Claimant& b) {
      return std::pair(a.lowest_reader, a.tie_break) < std::pair(b.lowest_reader, b.tie_break);
    });
    std::uint32_t asking = 0;
    for (const Claimant& claimant : swarms) {
      std::uint32_t demand = 0;
      if (room > 0 && asking < origin.width) {
        demand = std::min(room, claimant.appetite);
      } else if (limit > 0 && busy + asking < tuning_.first_byte_extents_max &&
                 waits_for_first_byte(claimant) &&
                 admit_first_byte(now, origin, claimant, is_alone)) {
        demand = 1;
      }
      if (demand > 0) ++asking;
      set_demand(claimant.swarm, demand);
    }
    origin.width = std::min(origin.width, swarms.size());
  }
}

}  // namespace waggle::transfer
