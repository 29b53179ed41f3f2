// Counting fetchers, ranking the waiting nodes, and choosing takeovers.
#include "transfer/claims/grant_policy.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <tuple>

namespace waggle::transfer {

bool GrantPolicy::is_fit(TimePoint now, const NodeId& node) const {
  const WanterTable::Wanter* wanter = find_in(wanters_.all(), node);
  return wanter == nullptr || (wanter->lost_claims == 0 && !wanters_.is_slow(now, *wanter));
}

std::optional<NodeId> GrantPolicy::fetcher(TimePoint now) const {
  if (last_granted_ && claims_.has_claim(*last_granted_) && is_fit(now, *last_granted_))
    return last_granted_;
  for (const auto& [extent, claim] : claims_.all()) {
    const bool is_comparison = comparison_ && comparison_->grant.extent == extent;
    if (!is_comparison && is_fit(now, claim.node)) return claim.node;
  }
  return std::nullopt;
}

void GrantPolicy::note_grant(TimePoint now, const Grant& grant) {
  if (!next_comparison_at_) next_comparison_at_ = now + tuning_.first_comparison_after;
  if (grant.is_comparison) {
    const auto current = fetcher(now);
    comparison_ = {grant, current ? rates_.rate_of(now, *current) : rates_.total_rate(), now};
    next_comparison_at_ = now + tuning_.comparison_interval;
  } else {
    last_granted_ = grant.node;
  }
}

std::optional<ExtentIndex> GrantPolicy::comparison_extent(TimePoint now) const {
  if (!next_comparison_at_ || now < *next_comparison_at_ || rates_.total_rate() == 0 ||
      claims_.all().size() > tuning_.narrow_claims_max || claims_.fetchers().size() > 1)
    return std::nullopt;
  for (std::uint32_t i = claims_.extent_count(); i-- > 0;) {
    const ExtentIndex extent{i};
    if (claims_.is_free(extent) && !wanters_.is_available(extent, false)) return extent;
  }
  return std::nullopt;
}

std::optional<NodeId> GrantPolicy::outrun_by(TimePoint now, ExtentIndex extent) const {
  const ExtentClaims::Claim& claim = claims_.all().at(extent);
  if (!comparison_ || comparison_->grant.extent != extent || comparison_->grant.node != claim.node)
    return std::nullopt;
  const double expected = comparison_->fetcher_rate * to_seconds(now - comparison_->began);
  const bool is_faster =
      static_cast<double>(claims_.bytes_max(extent)) >= tuning_.replacement_factor * expected;
  const auto current = fetcher(now);
  return is_faster && current != claim.node ? current : std::nullopt;
}

bool GrantPolicy::is_left_behind(ExtentIndex extent, const NodeId& fetcher) const {
  return claims_.interrupted().contains(extent) &&
         std::ranges::none_of(claims_.all(), [&](const auto& entry) {
           return entry.second.node == fetcher && entry.first < extent;
         });
}

// The order of nodes:
// 1. Nodes that are slow or have lost claims go last.
// 2. A node with claims goes first, because its connections are open.
// 3. A node that is logged in goes first, because a login costs requests.
// 4. Late joiners go last.
// 5. The node that has taken the fewest bytes from the origin goes first, and then the lowest id.
std::optional<GrantPolicy::Grant> GrantPolicy::choose(TimePoint now) const {
  const std::optional<ExtentIndex> missing = lowest_free(false);
  const std::optional<ExtentIndex> if_holders_failed =
      wanters_.holders().empty() ? missing : lowest_free(!do_holders_serve());
  if (!if_holders_failed) return std::nullopt;
  const std::optional<NodeId> current = fetcher(now);
  const bool is_open_to_all = !current || is_left_behind(*if_holders_failed, *current);
  const std::optional<ExtentIndex> compared = missing ? comparison_extent(now) : std::nullopt;
  std::optional<Grant> best;
  std::tuple<std::uint32_t, bool, bool, bool, std::uint64_t> best_rank;
  for (const auto& [node, wanter] : wanters_.all()) {
    if (!wanter.waiting || !(missing || wanter.waiting->holders_failed)) continue;
    const bool is_comparison = !is_open_to_all && node != current;
    if (is_comparison && !compared) continue;
    const std::uint32_t faults = wanter.lost_claims + (wanters_.is_slow(now, wanter) ? 1U : 0U);
    // While no node is fit, a new one has its turn only when the others have no claim left.
    const bool has_turn = claims_.all().empty() || claims_.has_claim(node) ||
                          claims_.interrupted().contains(*if_holders_failed);
    if (faults > 0 && (current || !has_turn)) continue;
    const std::tuple rank(faults, !claims_.has_claim(node), !wanter.logged_in,
                          wanters_.is_catching_up(wanter), wanter.upstream_bytes);
    if (best && best_rank <= rank) continue;
    best = Grant{node, is_comparison ? *compared : *if_holders_failed, is_comparison};
    best_rank = rank;
  }
  return best;
}

// Ranking a slow node last is not enough: answers reach it late, so it asks the other registrars,
// where it is the only node that waits.
bool GrantPolicy::must_yield(TimePoint now, const NodeId& node) const {
  return wanters_.is_slow(now, node) && fetcher(now).has_value();
}

std::optional<ExtentIndex> GrantPolicy::lowest_free(bool ignore_holders) const {
  if (!ignore_holders && !wanters_.holders().empty()) return std::nullopt;
  const std::uint32_t count = claims_.extent_count();
  for (std::uint32_t i = wanters_.available_prefix(); i < count; ++i) {
    const ExtentIndex extent{i};
    if (claims_.is_free(extent) && !wanters_.is_available(extent, true)) return extent;
  }
  return std::nullopt;
}

// Among hundreds of wanters one may find no holder with room for it. It gets the blob from the
// other wanters, not from upstream.
bool GrantPolicy::do_holders_serve() const {
  if (wanters_.holders().empty() || !claims_.all().empty()) return false;
  std::size_t failed = 0, served = 0;
  for (const auto& [node, wanter] : wanters_.all()) {
    if (wanter.waiting && wanter.waiting->holders_failed) {
      ++failed;
    } else if (wanter.download.rate.value_or(0) > 0) {
      ++served;
    }
  }
  return served > failed;
}

}  // namespace waggle::transfer
