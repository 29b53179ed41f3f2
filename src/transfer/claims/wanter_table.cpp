// Recording what wanters report, and judging which of them are slow.
#include "transfer/claims/wanter_table.hpp"

#include "base/limits.hpp"
#include "base/median.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::transfer {

WanterTable::Contact WanterTable::touch(TimePoint now, const NodeId& node,
                                        std::uint64_t incarnation) {
  const auto found = wanters_.find(node);
  if (found == wanters_.end()) {
    if (wanters_.size() >= limits::registrar_wanters_max) return Contact::rejected;
    Wanter& wanter = wanters_[node];
    wanter.incarnation = incarnation;
    wanter.last_seen = now;
    wanter.is_accused = has_enough_accusers(node);
    return Contact::accepted;
  }
  Wanter& wanter = found->second;
  if (incarnation < wanter.incarnation) return Contact::rejected;
  const bool has_restarted = incarnation > wanter.incarnation;
  if (has_restarted) wanter = {};
  wanter.incarnation = incarnation;
  wanter.last_seen = now;
  return has_restarted ? Contact::restarted : Contact::accepted;
}

std::vector<NodeId> WanterTable::record_want(TimePoint now, const NodeId& node,
                                             const WantMessage& message, std::uint64_t fetched) {
  Wanter& wanter = wanters_.at(node);
  wanter.upstream_bytes = std::max(wanter.upstream_bytes, message.upstream_bytes);
  wanter.done = message.done;
  wanter.is_partial = message.is_partial;
  if (wanter.is_partial) {
    wanter.download = {};
  } else if (measure(now, wanter.download, message.received, fetched)) {
    update_slow_rate(now);
  }
  holders_.erase(node);
  return accuse(wanter, message.banned);
}

void WanterTable::record_request(const NodeId& node, const ClaimMessage& message) {
  Wanter& wanter = wanters_.at(node);
  if (message.count == 0) {
    if (wanter.waiting && wanter.waiting->id == message.request) wanter.waiting.reset();
    return;
  }
  wanter.upstream_bytes = std::max(wanter.upstream_bytes, message.upstream_bytes);
  wanter.waiting = Request{message.request, message.count, message.holders_failed};
  wanter.logged_in = message.logged_in;
}

void WanterTable::record_grant(const NodeId& node, std::uint64_t bytes,
                               const std::vector<ExtentClaim>& answer) {
  Wanter& wanter = wanters_.at(node);
  wanter.upstream_bytes += bytes;
  wanter.answered_request = wanter.waiting->id;
  wanter.answer = answer;
  if (--wanter.waiting->count == 0 || answer.size() >= claims_per_message_max)
    wanter.waiting.reset();
}

void WanterTable::record_lost_claim(const NodeId& node) {
  const auto found = wanters_.find(node);
  if (found != wanters_.end()) ++found->second.lost_claims;
}

void WanterTable::leave(const NodeId& node, bool completed) {
  wanters_.erase(node);
  if (completed) holders_.insert(node);
  if (holders_.size() > news_holders_max) holders_.erase(holders_.begin());
}

void WanterTable::remove(const NodeId& node) {
  wanters_.erase(node);
  holders_.erase(node);
}

void WanterTable::postpone_expiry(TimePoint until) {
  for (auto& [node, wanter] : wanters_)
    wanter.last_seen = std::max(wanter.last_seen, until - tuning_.ttl);
}

std::vector<NodeId> WanterTable::expire(TimePoint now) {
  std::vector<NodeId> expired;
  for (const auto& [node, wanter] : wanters_) {
    if (wanter.last_seen + tuning_.ttl <= now) expired.push_back(node);
  }
  for (const NodeId& node : expired) wanters_.erase(node);
  return expired;
}

std::optional<TimePoint> WanterTable::next_expiry() const {
  std::optional<TimePoint> next;
  for (const auto& [node, wanter] : wanters_) next = earliest(next, wanter.last_seen + tuning_.ttl);
  return next;
}

bool WanterTable::is_waiting(const NodeId& node) const {
  const auto found = wanters_.find(node);
  return found != wanters_.end() && found->second.waiting;
}

bool WanterTable::is_anyone_waiting() const {
  return std::ranges::any_of(wanters_,
                             [](const auto& entry) { return entry.second.waiting.has_value(); });
}

bool WanterTable::has_reliable_waiter() const {
  return std::ranges::any_of(wanters_, [](const auto& entry) {
    return entry.second.waiting && entry.second.lost_claims == 0;
  });
}

bool WanterTable::is_slow(TimePoint now, const NodeId& node) const {
  const auto found = wanters_.find(node);
  return found != wanters_.end() && is_slow(now, found->second);
}

bool WanterTable::is_slow(TimePoint now, const Wanter& wanter) const {
  if (wanter.is_accused) return true;
  const Download& download = wanter.download;
  if (!download.rate) return false;
  const double share = download.is_short_first_window ? tuning_.short_first_window_share : 1;
  return (*download.rate < share * slow_rate_ && !download.kept_up) ||
         now - *download.measured_at >= tuning_.rate_ttl;
}

bool WanterTable::is_catching_up(const Wanter& wanter) const {
  return wanter.download.fetched_at_arrival >= tuning_.late_joiner_bytes &&
         !wanter.done.test(ExtentIndex{0});
}

bool WanterTable::is_available(ExtentIndex extent, bool ignore_holders) const {
  if (!holders_.empty() && !ignore_holders) return true;
  return std::ranges::any_of(wanters_,
                             [&](const auto& entry) { return entry.second.done.test(extent); });
}

std::uint32_t WanterTable::available_prefix() const {
  std::uint32_t prefix = 0;
  for (const auto& [node, wanter] : wanters_) prefix = std::max(prefix, wanter.done.first());
  return prefix;
}

// A false verdict is costly, because a slow node loses its claims. So the first
// window starts with the first bytes, which are late on a busy machine or when many nodes start.
bool WanterTable::measure(TimePoint now, Download& download, std::uint64_t received,
                          std::uint64_t fetched) const {
  if (!download.measured_at) {
    download.first_want = now;
    download.fetched_at_arrival = fetched;
  }
  const bool awaits_first_bytes =
      !download.rate && received == 0 && now - download.first_want < tuning_.first_bytes_timeout;
  if (download.measured_at && !awaits_first_bytes) {
    const Duration window = now - *download.measured_at;
    if (window < tuning_.rate_window) return false;
    const bool has_restarted = received < download.received;
    const std::uint64_t gained = has_restarted ? received : received - download.received;
    // When upstream pauses, the first node to report it is not slow, and a slow node is not fast.
    const bool was_slow = download.rate && !download.kept_up && *download.rate < slow_rate_;
    download.kept_up = fetched > download.fetched_at_arrival && !was_slow &&
                       2 * gained >= fetched - download.fetched;
    download.is_short_first_window = !download.rate && window < tuning_.short_first_window;
    download.rate = static_cast<double>(gained) / to_seconds(window);
  }
  download.received = received;
  download.fetched = fetched;
  download.measured_at = now;
  return true;
}

void WanterTable::update_slow_rate(TimePoint now) {
  if (now - slow_rate_at_ < tuning_.rate_window) return;
  std::vector<double> rates;
  std::size_t whole = 0;
  for (const auto& [node, wanter] : wanters_) {
    if (wanter.download.rate) rates.push_back(*wanter.download.rate);
    if (!wanter.is_partial) ++whole;
  }
  if (rates.size() < tuning_.rates_min || 2 * rates.size() < whole) return;
  slow_rate_at_ = now;
  slow_rate_ = tuning_.slow_rate_share * median(std::move(rates));
}

std::vector<NodeId> WanterTable::accuse(Wanter& accuser, ShortName name) {
  std::vector<NodeId> accused;
  const ShortName before = std::exchange(accuser.accuses, name);
  if (before == name) return accused;
  for (auto& [node, wanter] : wanters_) {
    if (short_name(node) != name && short_name(node) != before) continue;
    wanter.is_accused = has_enough_accusers(node);
    if (wanter.is_accused) accused.push_back(node);
  }
  return accused;
}

bool WanterTable::has_enough_accusers(const NodeId& node) const {
  const ShortName name = short_name(node);
  const auto accusers = std::ranges::count_if(wanters_, [&](const auto& entry) {
    return entry.second.accuses == name && entry.first != node;
  });
  return static_cast<std::size_t>(accusers) >= tuning_.accusers_min;
}

}  // namespace waggle::transfer
