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

GrantPolicy::Fetchers GrantPolicy::fit_fetchers(TimePoint now) const {
  Fetchers fetchers = claims_.fetchers();
  std::erase_if(fetchers, [&](const auto& entry) { return !is_fit(now, entry.first); });
  return fetchers;
}

// A registrar that has only confirmed claims leaves this to the one that granted them.
bool GrantPolicy::needs_another(TimePoint now, const Fetchers& fetchers) const {
  if (fetchers.empty()) return true;
  return fetchers.size() == 1 && fetchers.begin()->second <= tuning_.narrow_claims_max &&
         first_grant_at_ && now - *first_grant_at_ >= tuning_.second_fetcher_after;
}

// An interrupted extent goes to any node, because readers are blocked on it. The order of nodes:
// 1. Nodes that are slow or have lost claims go last.
// 2. A fetcher goes first, because its connections are open and it knows the origin's limits.
// 3. A node that is logged in goes first, because a login costs requests.
// 4. Late joiners go last.
// 5. The node that has taken the fewest bytes from the origin goes first, and then the lowest id.
std::optional<GrantPolicy::Grant> GrantPolicy::choose(TimePoint now) const {
  const Fetchers fit = fit_fetchers(now);
  const bool has_room = needs_another(now, fit);
  const std::optional<ExtentIndex> missing = lowest_free(false);
  const std::optional<ExtentIndex> if_holders_failed =
      wanters_.holders().empty() ? missing : lowest_free(!do_holders_serve());
  std::optional<Grant> best;
  std::tuple<std::uint32_t, bool, bool, bool, std::uint64_t> best_rank;
  for (const auto& [node, wanter] : wanters_.all()) {
    if (!wanter.waiting) continue;
    const auto& extent = wanter.waiting->holders_failed ? if_holders_failed : missing;
    if (!extent || !(has_room || fit.contains(node) || claims_.interrupted().contains(*extent)))
      continue;
    const std::uint32_t faults = wanter.lost_claims + (wanters_.is_slow(now, wanter) ? 1U : 0U);
    // While no node is fit, a new one has its turn only when the others have no claim left.
    if (faults > 0 && !(fit.empty() && (claims_.all().empty() || claims_.has_claim(node) ||
                                        claims_.interrupted().contains(*extent))))
      continue;
    const std::tuple rank(faults, !claims_.has_claim(node), !wanter.logged_in,
                          wanters_.is_catching_up(wanter), wanter.upstream_bytes);
    if (best && best_rank <= rank) continue;
    best = Grant{node, *extent};
    best_rank = rank;
  }
  return best;
}

std::optional<GrantPolicy::Grant> GrantPolicy::take_over_blocking_claim(TimePoint now) const {
  if (!claims_.is_split() || claims_.all().empty()) return std::nullopt;
  const auto& [extent, claim] = *claims_.all().begin();
  if (!rates_.blocks_readers(now, extent)) return std::nullopt;
  for (const auto& [node, count] : fit_fetchers(now)) {
    if (node != claim.node && wanters_.is_waiting(node)) return Grant{node, extent};
  }
  return std::nullopt;
}

// Ranking a slow node last is not enough: answers reach it late, so it asks the other registrars,
// where it is the only node that waits.
bool GrantPolicy::must_yield(TimePoint now, const NodeId& node) const {
  return wanters_.is_slow(now, node) && !fit_fetchers(now).empty();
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
