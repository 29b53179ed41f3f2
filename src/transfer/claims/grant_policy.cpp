// Counting slots, ranking the waiting nodes, and choosing takeovers.
#include "transfer/claims/grant_policy.hpp"

#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {

void GrantPolicy::note_request(TimePoint now) {
  if (!first_grant_at_) first_grant_at_ = now + tuning_.first_grant_delay;
}

bool GrantPolicy::open(TimePoint now) {
  if (!first_grant_at_ || now < *first_grant_at_) return false;
  is_open_ = true;
  return true;
}

std::optional<TimePoint> GrantPolicy::opens_at() const {
  if (is_open_) return std::nullopt;
  return first_grant_at_;
}

GrantPolicy::Load GrantPolicy::measure_load(TimePoint now) {
  std::size_t waiting = 0, full_links = 0;
  for (const auto& [node, wanter] : wanters_.all()) {
    if (wanter.waiting) ++waiting;
    if (wanter.waiting && wanter.waiting->link_full) ++full_links;
  }
  links_full_ = 2 * full_links > waiting;
  // A node that missed an answer asks the next registrar, which must not start a probe of its own.
  const bool is_leading = waiting > 0 && (has_granted_ || 2 * waiting >= wanters_.all().size());
  const std::size_t taken = is_leading ? count_slots(now).taken() : 0;
  return {taken, is_leading && taken >= pace_.limit(), links_full_};
}

void GrantPolicy::note_grant(const Grant& grant, std::uint32_t attempt) {
  has_granted_ = true;
  if (grant.is_probe) probe_ = {pace_.trials(), grant.extent, attempt};
}

// An interrupted extent is granted beyond the limit, because readers are blocked on it.
GrantPolicy::Choice GrantPolicy::choose(TimePoint now) const {
  const Slots slots = count_slots(now);
  const bool is_full = slots.taken() >= pace_.limit();
  if (is_full && slots.reserved.empty() && claims_.interrupted().empty()) return {};
  std::optional<Grant> grant = best_candidate(now, slots);
  if (!grant) return {std::nullopt, !is_full};
  if (!has_slot(slots, grant->node) && !claims_.interrupted().contains(grant->extent)) return {};
  grant->is_queued = is_finishing(grant->node);
  grant->is_probe = !grant->is_queued && pace_.is_trying() && !claims_.all().empty();
  return {grant, false};
}

std::optional<GrantPolicy::Grant> GrantPolicy::take_over_blocking_claim(TimePoint now) const {
  if (!claims_.is_split() || claims_.all().empty()) return std::nullopt;
  const auto& [extent, claim] = *claims_.all().begin();
  if (!rates_.blocks_readers(now, extent)) return std::nullopt;
  const auto successor = successor_of(now, claim.node);
  if (!successor) return std::nullopt;
  return Grant{.node = *successor, .extent = extent, .is_queued = true};
}

std::optional<GrantPolicy::Grant> GrantPolicy::take_over_failed_probe(TimePoint now) const {
  const auto found = claims_.all().find(probe_.extent);
  if (pace_.is_trying() || found == claims_.all().end()) return std::nullopt;
  const auto& [extent, claim] = *found;
  if (!is_probe(extent, claim) || rates_.is_nearly_done(extent)) return std::nullopt;
  const auto successor = successor_of(now, claim.node);
  if (!successor || is_rotation_due(now, *successor) ||
      !can_afford(wanters_.at(*successor), claims_.takeovers() + 1, pace_.trials())) {
    return std::nullopt;
  }
  return Grant{.node = *successor, .extent = extent, .is_queued = true};
}

// Ranking a slow node last is not enough: answers reach it late, so it asks the other registrars,
// where it is the only node that waits.
bool GrantPolicy::must_yield(TimePoint now, const NodeId& node) const {
  const auto is_healthy = [&](const auto& entry) {
    return !wanters_.is_slow(now, entry.second.node);
  };
  return wanters_.is_slow(now, node) && std::ranges::any_of(claims_.all(), is_healthy);
}

// Overlapping costs two logins: the second fetcher's, and that of the probe that follows.
bool GrantPolicy::should_overlap(TimePoint now, const ExtentClaims::Claim& completed) const {
  return now - completed.since < tuning_.brief_claim_time &&
         can_afford(wanters_.at(completed.node), 0, 2);
}

bool GrantPolicy::Slots::is_reserved_by(const NodeId& node) const {
  return std::ranges::find(reserved, node) != reserved.end();
}

// Up to limit() slow claims take no slot; otherwise slow nodes could hold all of them.
GrantPolicy::Slots GrantPolicy::count_slots(TimePoint now) const {
  Slots slots;
  std::uint32_t slow = 0;
  for (const auto& [extent, claim] : claims_.all()) {
    const bool is_ending = rates_.is_nearly_done(extent);
    if (is_ending && (!wants_more(now, claim.node) || is_rotation_due(now, claim.node))) continue;
    if (slow < pace_.limit() && !is_probe(extent, claim) && rates_.is_slow(now, extent)) {
      ++slow;
    } else if (is_ending) {
      slots.reserved.push_back(claim.node);
    } else {
      ++slots.busy;
    }
  }
  return slots;
}

// If several nodes have reserved a slot, any of them may continue.
bool GrantPolicy::has_slot(const Slots& slots, const NodeId& node) const {
  return (slots.is_reserved_by(node) ? slots.busy : slots.taken()) < pace_.limit();
}

// In order of weight:
// 1. Nodes that are slow or have lost claims go last.
// 2. A node with a reserved slot goes first, because a new connection starts slowly on a full link.
// 3. An idle node that is logged in goes first, because a login costs requests.
// 4. Late joiners go last.
// 5. The node that has taken the fewest bytes from the origin goes first.
GrantPolicy::Rank GrantPolicy::rank(TimePoint now, const Slots& slots, const NodeId& node,
                                    const Wanter& wanter) const {
  return {wanter.lost_claims + (wanters_.is_slow(now, wanter) ? 1U : 0U),
          !slots.is_reserved_by(node), !wanter.logged_in || claims_.has_claim(node),
          wanters_.is_catching_up(wanter), wanter.upstream_bytes};
}

std::optional<GrantPolicy::Grant> GrantPolicy::best_candidate(TimePoint now,
                                                              const Slots& slots) const {
  const std::optional<ExtentIndex> missing = lowest_free(false);
  const std::optional<ExtentIndex> if_holders_failed = lowest_free(!do_holders_serve());
  std::optional<Grant> best;
  Rank best_rank;
  for (const auto& [node, wanter] : wanters_.all()) {
    if (!wanter.waiting || (claims_.interrupted().empty() && !has_slot(slots, node))) continue;
    const auto& extent = wanter.waiting->holders_failed ? if_holders_failed : missing;
    if (!extent) continue;
    const Rank own_rank = rank(now, slots, node, wanter);
    if ((best && best_rank <= own_rank) || must_yield(now, node)) continue;  // ties: the lowest id
    best = Grant{.node = node, .extent = *extent};
    best_rank = own_rank;
  }
  return best;
}

std::optional<ExtentIndex> GrantPolicy::lowest_free(bool ignore_holders) const {
  const std::uint32_t count = claims_.extent_count();
  for (std::uint32_t i = 0; i < count; ++i) {
    const ExtentIndex extent{i};
    if (claims_.is_free(extent) && !wanters_.is_available(extent, ignore_holders)) return extent;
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

bool GrantPolicy::is_finishing(const NodeId& node) const {
  return std::ranges::any_of(claims_.all(), [&](const auto& entry) {
    return entry.second.node == node && rates_.is_nearly_done(entry.first);
  });
}

bool GrantPolicy::wants_more(TimePoint now, const NodeId& node) const {
  return wanters_.is_waiting(node) && !wanters_.is_slow(now, node);
}

// With full links and no other blob from the host, every uplink carries the blob once whichever
// node fetches it, so a change of fetcher would only cost time.
bool GrantPolicy::is_rotation_due(TimePoint now, const NodeId& node) const {
  if (links_full_ && !wanters_.is_host_shared()) return false;
  const Wanter& own = wanters_.at(node);
  const std::uint64_t rotation =
      std::max(tuning_.rotation_bytes, claims_.size().value_or(0) / tuning_.rotations_max);
  const std::uint64_t lead_max = rotation - std::min(rotation, limits::extent_bytes);
  return std::ranges::any_of(wanters_.all(), [&](const auto& entry) {
    const Wanter& other = entry.second;
    const bool is_fit = other.waiting && other.lost_claims == 0 &&
                        !wanters_.is_catching_up(other) && (other.logged_in || !own.logged_in) &&
                        !wanters_.is_slow(now, other) && !claims_.has_claim(entry.first);
    return is_fit && own.upstream_bytes > other.upstream_bytes &&
           own.upstream_bytes - other.upstream_bytes > lead_max;
  });
}

std::optional<NodeId> GrantPolicy::successor_of(TimePoint now, const NodeId& node) const {
  for (const auto& [extent, claim] : claims_.all()) {
    if (claim.node != node && wants_more(now, claim.node)) return claim.node;
  }
  return std::nullopt;
}

bool GrantPolicy::is_probe(ExtentIndex extent, const ExtentClaims::Claim& claim) const {
  return probe_.number > 0 && probe_.number == pace_.trials() && probe_.extent == extent &&
         probe_.attempt == claim.attempt;
}

bool GrantPolicy::can_afford(const Wanter& wanter, std::uint64_t requests,
                             std::uint64_t nodes) const {
  const std::uint64_t login = wanter.logged_in ? tuning_.login_requests : 0;
  return (requests + nodes * login) * tuning_.requests_per_extra <= claims_.extent_count() + login;
}

}  // namespace waggle::transfer
