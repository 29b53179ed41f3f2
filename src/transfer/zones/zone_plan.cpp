// The supplier is a zone whose holders are idle, if there is one.
#include "transfer/zones/zone_plan.hpp"

#include "base/prng.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void ZonePlan::update(std::set<Zone> with_holders, const std::set<Zone>& with_wanters,
                      std::uint64_t salt) {
  with_holders_ = std::move(with_holders);
  const auto best = std::ranges::min_element(with_holders_, {}, [&](Zone zone) {
    return std::pair(zone == own_ || with_wanters.contains(zone), mix_seed(zone ^ salt));
  });
  supplier_of_rest_ = best == with_holders_.end() ? std::nullopt : std::optional(*best);
}

bool ZonePlan::is_in_group(Zone zone) const {
  return zone == own_ || supplier_of(zone) == supplier();
}

bool ZonePlan::reaches(Zone zone, bool is_holder) const {
  if (zone == own_ || mode_ == Mode::open) return true;
  return is_holder ? supplier() != own_ : is_in_group(zone);
}

}  // namespace waggle::transfer
