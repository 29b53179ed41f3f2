// Rates of claims, and the thresholds that they are compared with.
#include "transfer/claims/claim_rates.hpp"

#include <algorithm>
#include <cstddef>

namespace waggle::transfer {

void ClaimRates::measure(TimePoint now) {
  const std::uint64_t bytes = claims_.fetched_bytes();
  if (window_began_ && bytes > 0) {
    if (now - *window_began_ < tuning_.window) return;
    std::shift_right(total_rates_.begin(), total_rates_.end(), 1);
    total_rates_.front() =
        static_cast<double>(bytes - window_began_at_bytes_) / to_seconds(now - *window_began_);
  }
  window_began_ = now;
  window_began_at_bytes_ = bytes;
}

double ClaimRates::fair_rate() const {
  const double total = total_rate();
  return total > 0
             ? total / static_cast<double>(std::max<std::size_t>(1, claims_.fetchers().size()))
             : 0;
}

double ClaimRates::fair_seconds(std::uint64_t bytes) const {
  const double fair = fair_rate();
  return fair > 0 ? static_cast<double>(bytes) / fair : 0;
}

Duration ClaimRates::measure_time() const {
  return from_seconds(std::clamp(fair_seconds(tuning_.measure_bytes),
                                 to_seconds(tuning_.measure_time_min),
                                 to_seconds(tuning_.measure_time_max)));
}

// A claim may have reported more than the extent holds before the blob's size was known.
std::uint64_t ClaimRates::remaining_bytes(ExtentIndex extent) const {
  const std::uint64_t total = claims_.bytes_max(extent);
  return total - std::min(total, claims_.all().at(extent).bytes);
}

std::optional<double> ClaimRates::best_rate(TimePoint now, const Claim& claim) const {
  const auto rate_since = [&](std::uint64_t bytes, TimePoint begin) {
    return static_cast<double>(claim.bytes - bytes) / to_seconds(now - begin);
  };
  const Duration age = now - claim.since;
  // A node that receives everything slowly has a narrow link, whichever claims share upstream.
  if (wanters_.is_slow(now, claim.node)) {
    if (age < tuning_.slow_node_revoke_age_min) return std::nullopt;
    return rate_since(claim.inherited_bytes, claim.since);
  }
  if (!claim.steady_bytes || age < tuning_.revoke_age_min ||
      now - claims_.recent_since() < tuning_.measure_time_min ||
      now - claims_.steady_since() < measure_time()) {
    return std::nullopt;
  }
  // Neither a pause of a fast claim nor an earlier, smaller share of upstream counts against it.
  return std::max({rate_since(claim.inherited_bytes, claim.since),
                   rate_since(*claim.steady_bytes, claims_.steady_since()),
                   rate_since(claim.recent_bytes, claims_.recent_since())});
}

double ClaimRates::rate_of(TimePoint now, const NodeId& node) const {
  for (const auto& [extent, claim] : claims_.all()) {
    const Duration age = claim.grew_at - claim.since;
    if (claim.node != node || claim.is_queued || 2 * age < tuning_.window) continue;
    const auto bytes = static_cast<double>(claim.bytes - claim.inherited_bytes);
    return bytes / to_seconds(age) + rate_beside(now, extent);
  }
  return total_rate();
}

double ClaimRates::rate_beside(TimePoint now, ExtentIndex extent) const {
  const NodeId& node = claims_.all().at(extent).node;
  double sum = 0;
  for (const auto& [other, claim] : claims_.all()) {
    if (other != extent && claim.node == node && now > claim.since)
      sum +=
          static_cast<double>(claim.bytes - claim.inherited_bytes) / to_seconds(now - claim.since);
  }
  return sum;
}

std::optional<double> ClaimRates::slow_seconds(ExtentIndex extent, double rate) const {
  const double fair = fair_rate();
  if (fair <= 0) return std::nullopt;
  const auto remaining = static_cast<double>(remaining_bytes(extent));
  const double seconds = remaining / std::max(rate, 1.0);
  if (seconds <= tuning_.slow_factor * remaining / fair + to_seconds(tuning_.slow_margin))
    return std::nullopt;
  return seconds;
}

std::optional<ExtentIndex> ClaimRates::slowest(TimePoint now, bool only_first) const {
  std::optional<ExtentIndex> found;
  double longest = 0;
  for (const auto& [extent, claim] : claims_.all()) {
    const bool is_first = extent == claims_.all().begin()->first;
    if (only_first && (!is_first || !wanters_.is_slow(now, claim.node))) break;
    // A claim without bytes may be waiting for its host permit; the stall timeout covers it.
    const auto rate = best_rate(now, claim);
    if (!rate || claim.bytes == 0) continue;
    const auto seconds = slow_seconds(extent, *rate + rate_beside(now, extent));
    if (!seconds || *seconds <= longest) continue;
    found = extent;
    longest = *seconds;
  }
  return found;
}

}  // namespace waggle::transfer
