// Rounds of measurement; each judges the running probe and may start the next.
#include "transfer/io/connection_counts.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::transfer {

void ConnectionCounts::add(TimePoint now, SessionId session, const SendSample& sample) {
  sessions_.try_emplace(session, Sender{.active_at = now, .probes = ProbePause(tuning_)})
      .first->second.sum.add(sample);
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
  const double rate = static_cast<double>(bytes) / to_seconds(round_);
  if (probe_) end_probe(now, rate >= probe_->rate_needed);
  for (auto& [id, sender] : sessions_) note_use(now, sender);
  recent_rates_.push_back(rate);
  if (recent_rates_.size() > tuning_.recent_rounds) recent_rates_.pop_front();
  begin_probe(now, rate);
  begin_round();
}

void ConnectionCounts::forget(SessionId session) {
  sessions_.erase(session);
  if (sessions_.empty()) *this = ConnectionCounts(tuning_);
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

void ConnectionCounts::note_use(TimePoint now, Sender& sender) const {
  const double rate = static_cast<double>(sender.sum.bytes) / to_seconds(round_);
  if (rate >= tuning_.rate_min) sender.active_at = now;
  const auto carrying = static_cast<double>(payload_connections(sender.sum.connections));
  sender.connection_rate = std::max(sender.connection_rate, rate / carrying);
  const std::size_t half = (sender.wanted + 1) / 2;
  if (rate > sender.connection_rate * static_cast<double>(payload_connections(half)))
    sender.needed_at = now;
  if (sender.wanted == 1 || now - sender.needed_at < tuning_.spare_after) return;
  sender.wanted = half;
  sender.needed_at = now;
}

// On a shared link the rate of one round says little: a gain must exceed the best recent round.
void ConnectionCounts::begin_probe(TimePoint now, double rate) {
  if (now < probes_.until) return;
  double hoped_gain = 0;
  std::vector<std::pair<Sender*, std::size_t>> probing;
  for (auto& [id, sender] : sessions_) {
    const SendSample& sum = sender.sum;
    const double own_rate = static_cast<double>(sum.bytes) / to_seconds(round_);
    const auto carrying = static_cast<double>(payload_connections(sum.connections));
    const std::size_t more = std::min(2 * sum.connections, sum.connections_max);
    const double gain = static_cast<double>(payload_connections(more)) / carrying - 1;
    const bool is_busy =
        sum.is_backlogged || to_seconds(sum.busy) >= tuning_.busy_share * to_seconds(round_);
    if (!is_busy || gain <= 0 || own_rate < carrying * tuning_.rate_min ||
        now < sender.probes.until || sender.wanted < sum.connections)
      continue;
    hoped_gain += gain * own_rate;
    probing.emplace_back(&sender, more);
  }
  const double best = std::ranges::max(recent_rates_);
  const double needed = best + std::max(tuning_.gain_share * hoped_gain, tuning_.gain_min * best);
  if (probing.empty() || rate + hoped_gain <= needed) return;
  for (const auto& [sender, more] : probing) {
    sender->before_probe = sender->sum.connections;
    sender->wanted = more;
  }
  probe_ = {needed, now + tuning_.dial_wait};
}

void ConnectionCounts::end_probe(TimePoint now, bool has_paid) {
  probe_.reset();
  if (has_paid) {
    probes_ = ProbePause(tuning_);
  } else {
    probes_.extend(now);
  }
  for (auto& [id, sender] : sessions_) {
    const auto before = std::exchange(sender.before_probe, std::nullopt);
    if (!before) continue;
    sender.needed_at = now;
    if (has_paid && sender.sum.connections >= sender.wanted) continue;
    if (sender.sum.connections < sender.wanted) sender.probes.extend(now);
    sender.wanted = *before;
  }
}

}  // namespace waggle::transfer
