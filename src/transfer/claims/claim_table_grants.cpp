// Who is granted which extent, and how many are under way at once.
#include "transfer/claims/claim_table.hpp"

#include <algorithm>
#include <array>
#include <tuple>

namespace waggle::transfer {

std::uint32_t ClaimTable::extent_count() const {
  return size_ ? BlobLayout(*size_).extent_count() : 1;
}

bool ClaimTable::is_available(ExtentIndex extent, bool ignore_holders) const {
  if (!holders_.empty() && !ignore_holders) return true;
  return std::any_of(wanters_.begin(), wanters_.end(),
                     [&](const auto& entry) { return entry.second.done.test(extent); });
}

std::optional<ExtentIndex> ClaimTable::lowest_free(bool ignore_holders) const {
  // One claimant streams everything: nothing else is granted while it lives.
  if (whole_stream_ && !claims_.empty()) return std::nullopt;
  for (std::uint32_t i = 0; i < extent_count(); ++i) {
    const ExtentIndex extent{i};
    if (claims_.contains(extent) || elsewhere_.contains(extent)) continue;
    if (!is_available(extent, ignore_holders)) return extent;
  }
  return std::nullopt;
}

// One of hundreds may find no holder that has room for it, and gets the blob from the others.
bool ClaimTable::do_holders_serve() const {
  if (holders_.empty() || !claims_.empty()) return false;
  std::size_t failed = 0, served = 0;
  for (const auto& [node, wanter] : wanters_) {
    if (wanter.waiting && wanter.waiting->holders_failed) {
      ++failed;
    } else if (wanter.pace.value_or(0) > 0) {
      ++served;
    }
  }
  return served > failed;
}

bool ClaimTable::is_nearly_done(ExtentIndex extent, const Claim& claim) const {
  const std::uint64_t rest = rest_of(extent, claim);
  return 4 * rest <= claim_bytes_max(extent) && fair_seconds(rest) <= to_seconds(nearly_done);
}

bool ClaimTable::goes_on(const NodeId& node) const {
  return std::any_of(claims_.begin(), claims_.end(), [&](const auto& entry) {
    return entry.second.node == node && is_nearly_done(entry.first, entry.second);
  });
}

bool ClaimTable::has_claim(const NodeId& node) const {
  return std::ranges::any_of(claims_, [&](const auto& entry) { return entry.second.node == node; });
}

bool ClaimTable::takes_more(TimePoint now, const NodeId& node) const {
  const auto wanter = wanters_.find(node);
  return wanter != wanters_.end() && wanter->second.waiting && !is_slow(now, wanter->second);
}

bool ClaimTable::has_had_turn(TimePoint now, const NodeId& node) const {
  if (links_full_ && !is_host_shared_) return false;
  const Wanter& own = wanters_.at(node);
  const std::uint64_t turn = std::max(turn_bytes, size_.value_or(0) / turns_max);
  return std::ranges::any_of(wanters_, [&](const auto& entry) {
    const Wanter& other = entry.second;
    const bool is_fit = other.waiting && other.lost_claims == 0 && !other.catches_up() &&
                        (other.logged_in || !own.logged_in) && !is_slow(now, other) &&
                        !has_claim(entry.first);
    return is_fit && own.upstream_bytes > other.upstream_bytes &&
           own.upstream_bytes - other.upstream_bytes > turn - limits::extent_bytes;
  });
}

// To go last is not enough: answers reach a slow node late, so it asks the other registrars, and
// there it waits alone.
bool ClaimTable::stands_back(TimePoint now, const NodeId& node) const {
  const auto is_fit = [&](const auto& entry) { return !is_slow(now, entry.second.node); };
  return is_slow(now, node) && std::ranges::any_of(claims_, is_fit);
}

const NodeId* ClaimTable::successor_of(TimePoint now, const NodeId& node) const {
  for (const auto& [extent, claim] : claims_) {
    if (claim.node != node && takes_more(now, claim.node)) return &claim.node;
  }
  return nullptr;
}

std::optional<double> ClaimTable::mean_rate(TimePoint now, const Claim& claim) const {
  if (claim.bytes == 0 || now - claim.since < judged_after()) return std::nullopt;
  return static_cast<double>(claim.bytes - claim.before) / to_seconds(now - claim.since);
}

// Nor do those count that crawl, as many as the pace allows: slow nodes would else hold all places.
ClaimTable::Places ClaimTable::places(TimePoint now) const {
  Places places;
  std::uint32_t crawling = 0;
  for (const auto& [extent, claim] : claims_) {
    const bool is_ending = is_nearly_done(extent, claim);
    if (is_ending && (!takes_more(now, claim.node) || has_had_turn(now, claim.node))) continue;
    const auto rate = mean_rate(now, claim);
    const bool may_crawl = rate && !is_trial(extent, claim);
    if (may_crawl && crawling < pace_.limit() && crawls_for(extent, claim, *rate)) {
      ++crawling;
    } else if (is_ending) {
      places.kept.push_back(claim.node);
    } else {
      ++places.busy;
    }
  }
  return places;
}

std::optional<double> ClaimTable::crawls_for(ExtentIndex extent, const Claim& claim,
                                             double rate) const {
  // What each would get if all got the same of what upstream gives now.
  const double fair = fair_rate();
  if (fair <= 0) return std::nullopt;
  const auto rest = static_cast<double>(rest_of(extent, claim));
  const double takes = rest / std::max(rate, 1.0);
  if (takes <= slow_factor * rest / fair + to_seconds(slow_margin)) return std::nullopt;
  return takes;
}

bool ClaimTable::is_trial(ExtentIndex extent, const Claim& claim) const {
  return trial_.number > 0 && trial_.number == pace_.trials() && trial_.extent == extent &&
         trial_.attempt == claim.attempt;
}

bool ClaimTable::can_spare(const Wanter& wanter, std::uint64_t requests,
                           std::uint64_t nodes) const {
  const std::uint64_t logins = wanter.logged_in ? login_requests : 0;
  return (requests + nodes * logins) * requests_per_extra <= extent_count() + logins;
}

void ClaimTable::end_vain_trial(TimePoint now, std::vector<Granted>& granted) {
  const auto trial = claims_.find(trial_.extent);
  if (pace_.is_trying() || trial == claims_.end() || !is_trial(trial->first, trial->second)) return;
  if (is_nearly_done(trial->first, trial->second)) return;
  const NodeId* next = successor_of(now, trial->second.node);
  if (next == nullptr || has_had_turn(now, *next)) return;
  if (!can_spare(wanters_.at(*next), takeovers_ + 1, pace_.trials())) return;
  grant(now, *next, trial->first, true, granted);
}

void ClaimTable::end_crawling_first(TimePoint now, std::vector<Granted>& granted) {
  if (!size_ || whole_stream_ || claims_.empty()) return;
  const auto& [extent, claim] = *claims_.begin();
  if (now - claim.since < chunk_time_max) return;
  const auto rate = mean_rate(now, claim);
  if (!rate || *rate * to_seconds(chunk_time_max) >= BlobLayout(*size_).chunk_bytes()) return;
  if (!crawls_for(extent, claim, *rate)) return;
  if (const NodeId* next = successor_of(now, claim.node)) grant(now, *next, extent, true, granted);
}

void ClaimTable::grant(TimePoint now, const NodeId& node, ExtentIndex extent, bool is_queued,
                       std::vector<Granted>& granted) {
  Wanter& wanter = wanters_.at(node);
  std::uint32_t& attempt = attempts_[extent];
  last_use_ = now;
  has_granted_ = true;
  if (attempt > 0) ++takeovers_;
  ++attempt;
  Claim claim{node, wanter.incarnation, attempt, now + claim_grace, now, now};
  claim.is_queued = is_queued;
  claims_[extent] = claim;
  wanter.upstream_bytes += std::min(limits::extent_bytes, claim_bytes_max(extent));
  auto answer = std::find_if(granted.begin(), granted.end(),
                             [&](const Granted& one) { return one.to == node; });
  if (answer == granted.end())
    answer = granted.insert(granted.end(), {node, wanter.waiting->request, {}});
  answer->grants.push_back({extent, attempt});
  wanter.answered_request = wanter.waiting->request;
  wanter.answer = answer->grants;
  if (--wanter.waiting->count == 0 || answer->grants.size() >= claims_per_message_max)
    wanter.waiting.reset();
}

std::vector<ClaimTable::Granted> ClaimTable::assign(TimePoint now) {
  expire(now);
  std::vector<Granted> granted;
  std::size_t waiting = 0, full_links = 0;
  for (const auto& [node, wanter] : wanters_) {
    if (wanter.waiting) ++waiting;
    if (wanter.waiting && wanter.waiting->link_full) ++full_links;
  }
  links_full_ = 2 * full_links > waiting;
  // Who has missed an answer asks the next registrar, which would try one more connection, too.
  const bool sets_pace = waiting > 0 && (has_granted_ || 2 * waiting >= wanters_.size());
  const std::size_t taken = sets_pace ? places(now).taken() : 0;
  pace_.update(now, received_, sets_pace && taken >= pace_.limit(), taken, links_full_);
  if (!first_assignment_ || now < *first_assignment_) return granted;
  opened_ = true;
  (void)end_slowest(now, true);
  end_crawling_first(now, granted);
  end_vain_trial(now, granted);
  for (;;) {
    const Places held = places(now);
    const bool is_full = held.taken() >= pace_.limit();
    if (is_full && held.kept.empty() && interrupted_.empty()) return granted;
    // Among those who wait, who keeps its place goes first, for a new connection is slow to
    // begin on a full link; then who has logged in and fetches nothing; then who need not catch
    // up; then the one that took fewest bytes from this origin, ties by id. Whoever is slow or let
    // claims end goes after all others.
    const auto rank = [&](const auto& entry) {
      const Wanter& wanter = entry.second;
      return std::tuple(wanter.lost_claims + (is_slow(now, wanter) ? 1 : 0),
                        !held.is_kept(entry.first), !(wanter.logged_in && !has_claim(entry.first)),
                        wanter.catches_up(), wanter.upstream_bytes);
    };
    const auto has_room = [&](const NodeId& node) { return held.taken(node) < pace_.limit(); };
    auto next = wanters_.end();
    std::optional<ExtentIndex> extent;
    const std::array lowest{lowest_free(false), lowest_free(!do_holders_serve())};
    for (auto it = wanters_.begin(); it != wanters_.end(); ++it) {
      // What was under way goes on whatever has begun since: readers stand there.
      if (!it->second.waiting || (interrupted_.empty() && !has_room(it->first))) continue;
      if (next != wanters_.end() && rank(*next) <= rank(*it)) continue;
      if (stands_back(now, it->first)) continue;
      const auto free = lowest[it->second.waiting->holders_failed ? 1 : 0];
      if (!free) continue;
      next = it;
      extent = free;
    }
    if (next == wanters_.end()) {
      if (!is_full && end_slowest(now, false)) continue;
      return granted;
    }
    const NodeId& node = next->first;
    if (!has_room(node) && !interrupted_.contains(*extent)) return granted;
    const bool is_queued = goes_on(node);
    const bool is_more = !is_queued && pace_.is_trying() && !claims_.empty();
    grant(now, node, *extent, is_queued, granted);
    if (is_more) trial_ = {pace_.trials(), *extent, attempts_.at(*extent)};
  }
  return granted;
}

}  // namespace waggle::transfer
