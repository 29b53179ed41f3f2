// What wanters tell a registrar, and when a claim ends.
#include "transfer/claims/claim_table.hpp"

#include "base/assert.hpp"
#include "base/median.hpp"
#include "base/timer_table.hpp"
#include "transfer/claims/registrars.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

ClaimTable::Wanter* ClaimTable::touch(TimePoint now, const NodeId& from,
                                      std::uint64_t incarnation) {
  last_use_ = now;
  const auto found = wanters_.find(from);
  if (found == wanters_.end()) {
    if (wanters_.size() >= limits::registrar_wanters_max) return nullptr;
    Wanter& wanter = wanters_[from];
    wanter.incarnation = incarnation;
    wanter.last_seen = now;
    wanter.is_accused = is_accused(from);
    return &wanter;
  }
  Wanter& wanter = found->second;
  if (incarnation < wanter.incarnation) return nullptr;  // a message of an earlier life
  if (incarnation > wanter.incarnation) {
    drop_claims_of(from);
    wanter = {};
    wanter.incarnation = incarnation;
  }
  wanter.last_seen = now;
  return &wanter;
}

void ClaimTable::count_upstream(Wanter& wanter, std::uint64_t bytes) {
  if (bytes <= wanter.upstream_bytes) return;
  if (wanter.measured_at) is_host_shared_ = true;  // more than was granted here since it came
  wanter.upstream_bytes = bytes;
}

void ClaimTable::learn_size(std::optional<std::uint64_t> size, bool whole_stream) {
  if (size && !size_) size_ = size;
  if (whole_stream) whole_stream_ = true;
}

bool ClaimTable::take(TimePoint now, const NodeId& from, std::uint64_t incarnation,
                      const ExtentClaim& claim, TimePoint expires) {
  auto [entry, is_new] = claims_.try_emplace(claim.extent);
  Claim& held = entry->second;
  if (!is_new && held.node != from && held.expires > now) return false;
  if (is_new || held.node != from || held.incarnation != incarnation ||
      held.attempt != claim.attempt) {
    held = {from, incarnation, claim.attempt, expires, now, now};
  }
  held.expires = std::max(held.expires, expires);
  std::uint32_t& attempt = attempts_[claim.extent];
  attempt = std::max(attempt, claim.attempt);
  return true;
}

// On a busy machine, or where many begin at once, the first bytes come late: measured from these
// on, and judged gently at first. Whoever is taken for slow has its stripes sent another way, too.
void ClaimTable::measure(TimePoint now, Wanter& wanter, std::uint64_t received) {
  if (!wanter.measured_at) {
    wanter.first_want = now;
    wanter.fetched_before = received_;
  }
  const bool begins = !wanter.pace && received == 0 && now - wanter.first_want < first_bytes_max;
  if (wanter.measured_at && !begins) {
    const Duration since = now - *wanter.measured_at;
    if (since < pace_window) return;
    const std::uint64_t before = received < wanter.received ? 0 : wanter.received;  // begun again
    // When upstream pauses, who tells of that first is not slow, and who was slow is not fast.
    const bool was_slow = wanter.pace && !wanter.kept_up && *wanter.pace < slow_pace_;
    wanter.kept_up = received_ > wanter.fetched_before && !was_slow &&
                     2 * (received - before) >= received_ - wanter.fetched;
    wanter.is_young = !wanter.pace && since < young_for;
    wanter.pace = static_cast<double>(received - before) / to_seconds(since);
  }
  wanter.received = received;
  wanter.fetched = received_;
  wanter.measured_at = now;
  if (now - slow_pace_at_ < pace_window) return;
  std::vector<double> paces;
  for (const auto& [node, other] : wanters_) {
    if (other.pace) paces.push_back(*other.pace);
  }
  if (paces.size() < paces_min || 2 * paces.size() < wanters_.size()) return;
  slow_pace_at_ = now;
  slow_pace_ = slow_pace_share * median(std::move(paces));
}

bool ClaimTable::is_slow(TimePoint now, const NodeId& node) const {
  const auto wanter = wanters_.find(node);
  return wanter != wanters_.end() && is_slow(now, wanter->second);
}

bool ClaimTable::is_slow(TimePoint now, const Wanter& wanter) const {
  if (wanter.is_accused) return true;
  if (!wanter.pace) return false;
  const double slow = (wanter.is_young ? young_pace_share : 1) * slow_pace_;
  return (*wanter.pace < slow && !wanter.kept_up) || now - *wanter.measured_at >= pace_lives;
}

bool ClaimTable::is_accused(const NodeId& node) const {
  const HopName name = hop_name(node);
  return std::count_if(wanters_.begin(), wanters_.end(), [&](const auto& entry) {
           return entry.second.accuses == name && entry.first != node;
         }) >= accusers_min;
}

// What it fetches those do not take from it: somebody else is to.
void ClaimTable::accuse(Wanter& accuser, HopName name) {
  const HopName before = std::exchange(accuser.accuses, name);
  if (before == name) return;
  for (auto& [node, wanter] : wanters_) {
    if (hop_name(node) != name && hop_name(node) != before) continue;
    wanter.is_accused = is_accused(node);
    if (wanter.is_accused) drop_claims_of(node);
  }
}

void ClaimTable::want(TimePoint now, const NodeId& from, const WantMessage& message,
                      std::vector<ExtentClaim>& denied) {
  Wanter* wanter = touch(now, from, message.incarnation);
  if (wanter == nullptr) return;
  count_upstream(*wanter, message.upstream_bytes);
  wanter->done = message.done;
  measure(now, *wanter, message.received);
  accuse(*wanter, message.banned);
  holders_.erase(from);
  learn_size(message.size, false);
  for (const auto& claim : message.claims) {
    if (!take(now, from, message.incarnation, claim, now + progress_missed))
      denied.push_back(claim);
  }
}

bool ClaimTable::claim(TimePoint now, const NodeId& from, const ClaimMessage& message,
                       std::vector<Granted>& granted) {
  Wanter* wanter = touch(now, from, message.incarnation);
  if (wanter == nullptr) return true;
  if (message.count == 0) {
    if (wanter->waiting && wanter->waiting->request == message.request) wanter->waiting.reset();
    return false;
  }
  if (wanter->answered_request == message.request && !wanter->answer.empty()) {
    granted.push_back({from, message.request, wanter->answer});
    return false;
  }
  count_upstream(*wanter, message.upstream_bytes);
  wanter->waiting =
      Waiting{message.request, message.count, message.holders_failed, message.link_full};
  wanter->logged_in = message.logged_in;
  if (message.count > 1) pace_.reach(ClaimPace::first);
  if (!first_assignment_) first_assignment_ = now + first_assignment_delay;
  granted = assign(now);
  return std::none_of(granted.begin(), granted.end(),
                      [&](const Granted& grant) { return grant.to == from; });
}

std::vector<VoteMessage::Vote> ClaimTable::confirm(TimePoint now, const NodeId& from,
                                                   const ConfirmMessage& message) {
  std::vector<VoteMessage::Vote> votes;
  if (touch(now, from, message.incarnation) == nullptr) return votes;
  for (const auto& claim : message.claims) {
    // What some wanter completed needs no claim, even when the asker's leader has not heard of it.
    // A slow node may be its own leader, with news that are seconds old.
    const bool needed = !is_available(claim.extent, true) && !stands_back(now, from);
    // A later attempt: its leader gave a slow claim to another.
    const auto held = claims_.find(claim.extent);
    if (needed && held != claims_.end() && held->second.node != from &&
        held->second.attempt < claim.attempt && now - held->second.since >= slow_after) {
      claims_.erase(held);
    }
    const bool is_more = std::ranges::any_of(claims_, [&](const auto& other) {
      return other.second.node == from && other.first != claim.extent;
    });
    const bool is_theirs = needed && take(now, from, message.incarnation, claim, now + claim_grace);
    if (is_theirs && claims_.at(claim.extent).bytes == 0)
      claims_.at(claim.extent).is_queued = is_more;
    votes.push_back({claim, is_theirs});
  }
  return votes;
}

void ClaimTable::progress(TimePoint now, const NodeId& from, const ProgressMessage& message,
                          std::vector<ExtentClaim>& denied) {
  if (touch(now, from, message.incarnation) == nullptr) return;
  learn_size(message.size, message.whole_stream);
  for (const auto& item : message.items) {
    // A claim that had expired, with nobody else on it, is simply held again.
    const bool is_known = claims_.contains(item.claim.extent);
    if (!take(now, from, message.incarnation, item.claim, now + progress_missed)) {
      denied.push_back(item.claim);
      continue;
    }
    Claim& claim = claims_.at(item.claim.extent);
    // More than the extent holds, or a trickle, is no growth.
    const std::uint64_t bytes = std::min(item.bytes, claim_bytes_max(item.claim.extent));
    const bool is_first = claim.bytes == 0 && bytes > 0;
    // Who takes an extent over tells of what came before, too, and that was counted.
    if (is_first && (!is_known || claim.attempt > 1)) {
      claim.bytes = claim.before = claim.lately_bytes = bytes;
      if (claim.steady_bytes) claim.steady_bytes = bytes;
    }
    if (is_first || bytes >= claim.bytes + growth_min) {
      claim.is_queued = false;
      received_ += bytes - claim.bytes;
      claim.bytes = bytes;
      claim.grew_at = now;
    }
  }
}

void ClaimTable::release(TimePoint now, const NodeId& from, const ReleaseMessage& message) {
  Wanter* wanter = touch(now, from, message.incarnation);
  if (wanter == nullptr) return;
  for (const ExtentIndex extent : message.extents) {
    const auto claim = claims_.find(extent);
    if (claim != claims_.end() && claim->second.node == from) {
      if (message.reason == ReleaseMessage::Reason::done) {
        received_ += claim_bytes_max(extent) - claim->second.bytes;
        // The next one's login counts, and that of the trial that will follow.
        const bool is_brief = now - claim->second.since < brief_claim;
        if (is_brief && can_spare(*wanter, 0, 2)) pace_.reach(ClaimPace::first);
      } else {
        interrupted_.insert(extent);
      }
      claims_.erase(claim);
    }
    if (message.reason == ReleaseMessage::Reason::done) wanter->done.set(extent);
    if (message.reason == ReleaseMessage::Reason::elsewhere)
      elsewhere_[extent] = now + elsewhere_time;
  }
}

void ClaimTable::begin_queued(TimePoint now) {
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

void ClaimTable::unwant(TimePoint now, const NodeId& from, const UnwantMessage& message) {
  const Wanter* wanter = touch(now, from, message.incarnation);
  if (wanter == nullptr) return;
  drop_claims_of(from);
  wanters_.erase(from);
  if (message.completed) holders_.insert(from);
  if (holders_.size() > news_holders_max) holders_.erase(holders_.begin());
}

void ClaimTable::node_gone(TimePoint now, const NodeId& node) {
  last_use_ = std::max(last_use_, now);
  drop_claims_of(node);
  wanters_.erase(node);
  holders_.erase(node);
}

void ClaimTable::excuse(TimePoint now) {
  for (auto& [extent, claim] : claims_) {
    claim.expires = std::max(claim.expires, now + pause_allowance);
    claim.grew_at = std::max(claim.grew_at, now + pause_allowance - stall_limit);
    claim.since = std::max(claim.since, now + pause_allowance - claim.time_max);
  }
  for (auto& [node, wanter] : wanters_) {
    wanter.last_seen = std::max(wanter.last_seen, now + pause_allowance - wanter_ttl);
  }
}

void ClaimTable::drop_claims_of(const NodeId& node) {
  std::erase_if(claims_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    interrupted_.insert(entry.first);
    return true;
  });
}

// A blob of unknown size, or one streamed whole, has one claim for all of it.
std::uint64_t ClaimTable::claim_bytes_max(ExtentIndex extent) const {
  if (!size_ || whole_stream_) return limits::blob_bytes_max;
  const BlobLayout layout(*size_);
  return to_value(extent) < layout.extent_count() ? layout.extent_size(extent) : 0;
}

// It may have told of more before the size was known.
std::uint64_t ClaimTable::rest_of(ExtentIndex extent, const Claim& claim) const {
  const std::uint64_t all = claim_bytes_max(extent);
  return all - std::min(all, claim.bytes);
}

double ClaimTable::fair_rate() const {
  return pace_.lately() / static_cast<double>(std::max<std::size_t>(1, claims_.size()));
}

double ClaimTable::fair_seconds(std::uint64_t bytes) const {
  const double fair = fair_rate();
  return fair > 0 ? static_cast<double>(bytes) / fair : 0;
}

Duration ClaimTable::judged_after() const {
  return from_seconds(
      std::clamp(fair_seconds(judged_bytes), to_seconds(slow_after), to_seconds(slow_after_max)));
}

TimePoint ClaimTable::end_of(const Claim& claim) const {
  if (claim.is_queued) return claim.expires;  // nothing of it is to come yet
  const TimePoint end = std::min(claim.expires, claim.grew_at + stall_limit);
  return size_ && !whole_stream_ ? std::min(end, claim.since + claim.time_max) : end;
}

void ClaimTable::expire(TimePoint now) {
  for (auto& [extent, claim] : claims_) {
    const double needed = 2 * fair_seconds(claim_bytes_max(extent));
    const double most = std::min(needed, to_seconds(slow_claim_time_max));
    claim.time_max = std::max(claim.time_max, from_seconds(most));
  }
  std::erase_if(claims_, [&](const auto& entry) {
    if (end_of(entry.second) > now) return false;
    interrupted_.insert(entry.first);
    const auto wanter = wanters_.find(entry.second.node);
    if (wanter != wanters_.end()) ++wanter->second.lost_claims;
    return true;
  });
  begin_queued(now);
  std::erase_if(elsewhere_, [&](const auto& entry) { return entry.second <= now; });
  std::erase_if(interrupted_, [&](ExtentIndex extent) {
    return claims_.contains(extent) || is_available(extent, false);
  });
  for (auto it = wanters_.begin(); it != wanters_.end();) {
    if (it->second.last_seen + wanter_ttl <= now) {
      drop_claims_of(it->first);
      it = wanters_.erase(it);
    } else {
      ++it;
    }
  }
}

std::optional<double> ClaimTable::rate_of(TimePoint now, const Claim& claim) const {
  const auto rate_since = [&](std::uint64_t bytes, TimePoint begin) {
    return static_cast<double>(claim.bytes - bytes) / to_seconds(now - begin);
  };
  // All that it gets comes slowly: its own link is narrow, whoever shares upstream.
  if (is_slow(now, claim.node)) {
    if (now - claim.since < narrow_after) return std::nullopt;
    return rate_since(claim.before, claim.since);
  }
  if (!claim.steady_bytes || now - lately_since_ < slow_after) return std::nullopt;
  if (now - claim.since < young_claim || now - steady_since_ < judged_after()) return std::nullopt;
  // A pause does not condemn who was fast, nor what it shared upstream with who is fast now.
  return std::max({rate_since(claim.before, claim.since),
                   rate_since(*claim.steady_bytes, steady_since_),
                   rate_since(claim.lately_bytes, lately_since_)});
}

bool ClaimTable::end_slowest(TimePoint now, bool is_early) {
  if (!size_ || whole_stream_) return false;
  const bool others_wait = std::any_of(wanters_.begin(), wanters_.end(), [](const auto& entry) {
    return entry.second.waiting && entry.second.lost_claims == 0;
  });
  if (!others_wait) {
    steady_.clear();  // measured anew once somebody does
    return false;
  }
  std::set<std::pair<ExtentIndex, std::uint32_t>> present;
  for (const auto& [extent, claim] : claims_) present.emplace(extent, claim.attempt);
  const bool is_new = present != steady_;
  if (is_new) {  // each has another share now
    steady_ = std::move(present);
    steady_since_ = now;
    for (auto& [extent, claim] : claims_) claim.steady_bytes = claim.bytes;
  }
  if (is_new || now - lately_since_ > lately_max) {
    lately_since_ = now;
    for (auto& [extent, claim] : claims_) claim.lately_bytes = claim.bytes;
  }
  auto slowest = claims_.end();
  double longest = 0;
  for (auto it = claims_.begin(); it != claims_.end(); ++it) {
    if (is_early && (it != claims_.begin() || !is_slow(now, it->second.node))) break;
    // Without a byte it may wait for its permit: stall_limit ends that.
    const auto rate = rate_of(now, it->second);
    if (!rate || it->second.bytes == 0) continue;
    const auto takes = crawls_for(it->first, it->second, *rate);
    if (!takes || *takes <= longest) continue;
    slowest = it;
    longest = *takes;
  }
  if (slowest == claims_.end()) return false;
  const auto wanter = wanters_.find(slowest->second.node);
  if (wanter != wanters_.end()) ++wanter->second.lost_claims;
  interrupted_.insert(slowest->first);
  claims_.erase(slowest);
  return true;
}

std::optional<TimePoint> ClaimTable::next_deadline() const {
  std::optional<TimePoint> deadline;
  const bool anyone_waits = std::any_of(wanters_.begin(), wanters_.end(), [](const auto& entry) {
    return entry.second.waiting.has_value();
  });
  if (anyone_waits && !opened_) deadline = first_assignment_;
  for (const auto& [extent, claim] : claims_) {
    deadline = earliest(deadline, end_of(claim));
  }
  if (anyone_waits) {
    for (const auto& [extent, until] : elsewhere_) deadline = earliest(deadline, until);
    for (const auto& [node, wanter] : wanters_)
      deadline = earliest(deadline, wanter.last_seen + wanter_ttl);
  }
  return deadline;
}

std::vector<NodeId> ClaimTable::wanters() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, wanter] : wanters_) nodes.push_back(node);
  return nodes;
}

void ClaimTable::check_invariants() const {
  WAGGLE_ASSERT(wanters_.size() <= limits::registrar_wanters_max);
  for (const auto& [extent, claim] : claims_) {
    WAGGLE_ASSERT(attempts_.at(extent) >= claim.attempt);
  }
}

}  // namespace waggle::transfer
