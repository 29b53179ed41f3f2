// Taking, renewing and expiring the claims on a blob's extents.
#include "transfer/claims/extent_claims.hpp"

#include "base/assert.hpp"
#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void ExtentClaims::learn_size(std::optional<std::uint64_t> size, bool whole_stream) {
  if (!size_) size_ = size;
  if (whole_stream) whole_stream_ = true;
}

ExtentClaim ExtentClaims::grant(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                                ExtentIndex extent) {
  std::uint32_t& attempt = attempts_[extent];
  if (attempt > 0) ++takeovers_;
  ++attempt;
  const TimePoint expires = now + tuning_.first_progress_timeout;
  Claim claim{node, incarnation, attempt, expires, now, now, tuning_.lifetime};
  claim.is_queued = has_claim(node);
  claims_[extent] = claim;
  return {extent, attempt};
}

bool ExtentClaims::take(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                        const ExtentClaim& claim, Duration timeout) {
  auto [entry, is_new] = claims_.try_emplace(claim.extent);
  Claim& held = entry->second;
  if (!is_new && held.node != node && held.expires > now) return false;
  if (is_new || held.node != node || held.incarnation != incarnation ||
      held.attempt != claim.attempt) {
    held = {node, incarnation, claim.attempt, now + timeout, now, now, tuning_.lifetime};
  }
  held.expires = std::max(held.expires, now + timeout);
  std::uint32_t& attempt = attempts_[claim.extent];
  attempt = std::max(attempt, claim.attempt);
  return true;
}

bool ExtentClaims::confirm(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                           const ExtentClaim& claim, Duration takeover_age_min) {
  const auto old = claims_.find(claim.extent);
  if (old != claims_.end() && old->second.node != node && old->second.attempt < claim.attempt &&
      now - old->second.since >= takeover_age_min) {
    claims_.erase(old);
  }
  if (!take(now, node, incarnation, claim, tuning_.first_progress_timeout)) return false;
  Claim& held = claims_.at(claim.extent);
  if (held.bytes == 0) {
    held.is_queued = std::ranges::any_of(claims_, [&](const auto& other) {
      return other.second.node == node && other.first != claim.extent;
    });
  }
  return true;
}

bool ExtentClaims::renew(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                         const ExtentClaim& claim) {
  return take(now, node, incarnation, claim, tuning_.progress_timeout);
}

bool ExtentClaims::progress(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                            const ProgressMessage::Item& item) {
  const bool was_known = claims_.contains(item.claim.extent);
  if (!renew(now, node, incarnation, item.claim)) return false;
  Claim& claim = claims_.at(item.claim.extent);
  // Bytes beyond the extent's size do not count as growth.
  const std::uint64_t bytes = std::min(item.bytes, bytes_max(item.claim.extent));
  const bool is_first = claim.bytes == 0 && bytes > 0;
  // The first report after a takeover or an expiry includes bytes that were already counted.
  if (is_first && (!was_known || claim.attempt > 1)) {
    claim.bytes = claim.inherited_bytes = claim.recent_bytes = bytes;
    if (claim.steady_bytes) claim.steady_bytes = bytes;
  }
  if (is_first || bytes >= claim.bytes + tuning_.growth_bytes_min) {
    if (std::exchange(claim.is_queued, false)) claim.since = now;
    fetched_bytes_ += bytes - claim.bytes;
    claim.bytes = bytes;
    claim.grew_at = now;
    queue_idle_claims(now, node);
  }
  return true;
}

void ExtentClaims::queue_idle_claims(TimePoint now, const NodeId& node) {
  for (auto& [extent, claim] : claims_) {
    if (claim.node == node && now - claim.grew_at >= tuning_.stall_timeout / 2)
      claim.is_queued = true;
  }
}

void ExtentClaims::complete(ExtentIndex extent) {
  fetched_bytes_ += bytes_max(extent) - claims_.at(extent).bytes;
  claims_.erase(extent);
}

void ExtentClaims::interrupt(ExtentIndex extent) {
  interrupted_.insert(extent);
  claims_.erase(extent);
}

void ExtentClaims::interrupt_all_of(const NodeId& node) {
  std::erase_if(claims_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    interrupted_.insert(entry.first);
    return true;
  });
}

void ExtentClaims::refuse(TimePoint now, ExtentIndex extent) {
  refused_until_[extent] = now + tuning_.refused_extent_delay;
}

void ExtentClaims::postpone_expiry(TimePoint until) {
  for (auto& [extent, claim] : claims_) {
    claim.expires = std::max(claim.expires, until);
    claim.grew_at = std::max(claim.grew_at, until - tuning_.stall_timeout);
    claim.since = std::max(claim.since, until - claim.lifetime);
  }
}

TimePoint ExtentClaims::end_of(const Claim& claim) const {
  if (claim.is_queued) return claim.expires;  // no bytes are expected yet
  const bool awaits_origin = is_origin_late_ && claim.bytes == claim.inherited_bytes;
  const TimePoint end = std::min(
      claim.expires,
      claim.grew_at + (awaits_origin ? tuning_.late_origin_timeout : tuning_.stall_timeout));
  return is_split() ? std::min(end, claim.since + claim.lifetime) : end;
}

std::vector<NodeId> ExtentClaims::expire(TimePoint now, double fair_rate) {
  for (auto& [extent, claim] : claims_) {
    const double at_fair_rate =
        fair_rate > 0 ? static_cast<double>(bytes_max(extent)) / fair_rate : 0;
    const double allowed = std::min(2 * at_fair_rate, to_seconds(tuning_.slow_lifetime_max));
    claim.lifetime = std::max(claim.lifetime, from_seconds(allowed));
  }
  std::vector<NodeId> losers;
  bool has_takeover_stalled = false;
  std::erase_if(claims_, [&](const auto& entry) {
    const Claim& claim = entry.second;
    if (end_of(claim) > now) return false;
    has_takeover_stalled = has_takeover_stalled || (claim.attempt > 1 && claim.expires > now &&
                                                    claim.bytes == claim.inherited_bytes);
    interrupted_.insert(entry.first);
    losers.push_back(claim.node);
    return true;
  });
  is_origin_late_ = is_origin_late_ || has_takeover_stalled;
  start_queued(now);
  std::erase_if(refused_until_, [&](const auto& entry) { return entry.second <= now; });
  return losers;
}

void ExtentClaims::start_queued(TimePoint now) {
  std::set<NodeId> busy;
  for (const auto& [extent, claim] : claims_) {
    if (!claim.is_queued) busy.insert(claim.node);
  }
  for (auto& [extent, claim] : claims_) {
    if (!claim.is_queued || !busy.insert(claim.node).second) continue;
    claim.is_queued = false;
    claim.since = claim.grew_at = now;
  }
}

void ExtentClaims::prune_interrupted(const std::function<bool(ExtentIndex)>& is_available) {
  std::erase_if(interrupted_, [&](ExtentIndex extent) {
    return claims_.contains(extent) || is_available(extent);
  });
}

std::optional<TimePoint> ExtentClaims::next_expiry() const {
  std::optional<TimePoint> next;
  for (const auto& [extent, claim] : claims_) next = earliest(next, end_of(claim));
  return next;
}

std::optional<TimePoint> ExtentClaims::next_refusal_end() const {
  std::optional<TimePoint> next;
  for (const auto& [extent, until] : refused_until_) next = earliest(next, until);
  return next;
}

void ExtentClaims::sample(TimePoint now) {
  std::set<std::pair<ExtentIndex, std::uint32_t>> present;
  for (const auto& [extent, claim] : claims_) present.emplace(extent, claim.attempt);
  const bool has_changed = present != sampled_;
  if (has_changed) {
    sampled_ = std::move(present);
    steady_since_ = now;
    for (auto& [extent, claim] : claims_) claim.steady_bytes = claim.bytes;
  }
  if (has_changed || now - recent_since_ > tuning_.recent_window_max) {
    recent_since_ = now;
    for (auto& [extent, claim] : claims_) claim.recent_bytes = claim.bytes;
  }
}

std::uint32_t ExtentClaims::extent_count() const {
  return size_ ? BlobLayout(*size_).extent_count() : 1;
}

std::uint64_t ExtentClaims::bytes_max(ExtentIndex extent) const {
  if (!is_split()) return limits::blob_bytes_max;
  const BlobLayout layout(*size_);
  return to_value(extent) < layout.extent_count() ? layout.extent_size(extent) : 0;
}

std::map<NodeId, std::size_t> ExtentClaims::fetchers() const {
  std::map<NodeId, std::size_t> counts;
  for (const auto& [extent, claim] : claims_) ++counts[claim.node];
  return counts;
}

bool ExtentClaims::has_claim(const NodeId& node) const {
  return std::ranges::any_of(claims_, [&](const auto& entry) { return entry.second.node == node; });
}

bool ExtentClaims::is_free(ExtentIndex extent) const {
  if (whole_stream_ && !claims_.empty()) return false;
  return !claims_.contains(extent) && !refused_until_.contains(extent);
}

std::size_t ExtentClaims::entry_count() const {
  return claims_.size() + attempts_.size() + refused_until_.size() + interrupted_.size();
}

void ExtentClaims::check_invariants() const {
  for (const auto& [extent, claim] : claims_) WAGGLE_ASSERT(attempts_.at(extent) >= claim.attempt);
}

}  // namespace waggle::transfer
