// Compares the recent rates.
#include "transfer/precedence/downlink.hpp"

#include <algorithm>

namespace waggle::transfer {

void Downlink::received(TimePoint now, std::uint64_t bytes, bool is_from_peer, bool is_prefetch) {
  if (is_from_peer) peers_.add(now, bytes);
  (is_prefetch ? prefetch_ : readers_).add(now, bytes);
}

bool Downlink::is_busy(TimePoint now, const content::OriginPace& origin) const {
  const double rate = origin.rate > 0 ? origin.rate : holders_.assumed.rate;
  return peers_.at(now) * holders_.factor >= std::min(rate, holders_.origin_rate_max);
}

}  // namespace waggle::transfer
