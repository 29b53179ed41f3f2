// Rounds of measurement; each judges the running probe and may start the next.
#include "transfer/io/connection_counts.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void ConnectionCounts::add(TimePoint now, SessionId session, const SendSample& sample) {
  sessions_.try_emplace(session, Sender{now}).first->second.sum.add(sample);
}

void ConnectionCounts::update(TimePoint now, Duration elapsed) {
  round_ += elapsed;
  if (probe_ && probe_->dialling_until) {
    const bool are_open = std::ranges::all_of(sessions_, [](const auto& entry) {
      return !entry.second.before_probe || entry.second.sum.connections >= entry.second.wanted;
    });
    if (are_open || now >= *probe_->dialling_until) probe_->dialling_until.reset();
    return begin_round();
  }
  std::uint64_t bytes = 0;
  for (const auto& [id, sender] : sessions_) bytes += sender.sum.bytes;
  if (round_ < (bytes >= tuning_.round_bytes ? tuning_.round_min : tuning_.round_max)) return;
  for (auto& [id, sender] : sessions_) {
    if (static_cast<double>(sender.sum.bytes) >= tuning_.rate_min * to_seconds(round_))
      sender.active_at = now;
  }
  const double rate = static_cast<double>(bytes) / to_seconds(round_);
  if (probe_) end_probe(now, rate >= probe_->rate_needed);
  begin_probe(now, rate);
  begin_round();
}

std::size_t ConnectionCounts::wanted(SessionId session) const {
  const Sender* sender = find_in(sessions_, session);
  return sender == nullptr ? 1 : sender->wanted;
}

bool ConnectionCounts::is_idle(TimePoint now, SessionId session) const {
  const Sender* sender = find_in(sessions_, session);
  return sender != nullptr && now - sender->active_at >= tuning_.idle_after;
}

void ConnectionCounts::begin_round() {
  round_ = {};
  for (auto& [id, sender] : sessions_) sender.sum = {};
}

void ConnectionCounts::begin_probe(TimePoint now, double rate) {
  double hoped_gain = 0;
  for (auto& [id, sender] : sessions_) {
    const SendSample& sum = sender.sum;
    const double own_rate = static_cast<double>(sum.bytes) / to_seconds(round_);
    const auto carrying = static_cast<double>(payload_connections(sum.connections));
    const std::size_t more = std::min(2 * sum.connections, sum.connections_max);
    const double gain = static_cast<double>(payload_connections(more)) / carrying - 1;
    const bool is_busy =
        sum.is_backlogged || to_seconds(sum.busy) >= tuning_.busy_share * to_seconds(round_);
    if (!is_busy || gain <= 0 || own_rate < carrying * tuning_.rate_min ||
        now < sender.next_probe_at)
      continue;
    hoped_gain += gain * own_rate;
    sender.before_probe = sum.connections;
    sender.wanted = more;
  }
  if (hoped_gain > 0) probe_ = {rate + tuning_.gain_share * hoped_gain, now + tuning_.dial_wait};
}

void ConnectionCounts::end_probe(TimePoint now, bool has_paid) {
  probe_.reset();
  for (auto& [id, sender] : sessions_) {
    const auto before = std::exchange(sender.before_probe, std::nullopt);
    if (!before) continue;
    if (has_paid && sender.sum.connections >= sender.wanted) {
      sender.probe_interval = {};
      continue;
    }
    sender.wanted = *before;
    sender.probe_interval = std::clamp(4 * sender.probe_interval, tuning_.probe_interval_min,
                                       tuning_.probe_interval_max);
    sender.next_probe_at = now + sender.probe_interval;
  }
}

}  // namespace waggle::transfer
