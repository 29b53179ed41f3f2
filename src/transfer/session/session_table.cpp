// Two maps kept in step.
#include "transfer/session/session_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {

void SessionTable::add(TimePoint now, SessionId id, const NodeId& peer) {
  const bool added = sessions_.emplace(id, Session{.peer = peer, .last_used = now}).second;
  WAGGLE_ASSERT(added);
  by_peer_[peer].insert(id);
}

void SessionTable::remove(SessionId id) {
  const auto it = sessions_.find(id);
  if (it == sessions_.end()) return;
  const auto peer = by_peer_.find(it->second.peer);
  peer->second.erase(id);
  if (peer->second.empty()) by_peer_.erase(peer);
  end_relaying(it->second);
  sessions_.erase(it);
}

Session* SessionTable::find(SessionId id) {
  const auto it = sessions_.find(id);
  return it == sessions_.end() ? nullptr : &it->second;
}

std::optional<SessionId> SessionTable::newest(const NodeId& peer) const {
  const auto it = by_peer_.find(peer);
  if (it == by_peer_.end()) return std::nullopt;
  return *it->second.rbegin();
}

bool SessionTable::take_request(TimePoint now, Session& session) {
  if (session.unsent_blocks >= limits::requests_per_peer_max) return false;
  if (!session.is_served()) {
    std::size_t served = 0, late = 0;
    for (const auto& [id, other] : sessions_) {
      const Duration waited = now - other.blocks_moved;
      if (!other.is_served() || waited >= tuning_.upload_dead_after) continue;
      ++served;
      if (waited >= tuning_.upload_late_after) ++late;
    }
    if (served >= tuning_.uploads_max && late >= tuning_.late_uploads_min) return false;
    session.blocks_moved = now;
  }
  ++session.unsent_blocks;
  return true;
}

void SessionTable::block_sent(TimePoint now, Session& session) {
  session.last_used = session.blocks_moved = now;
  if (session.unsent_blocks > 0) --session.unsent_blocks;
}

void SessionTable::pulls(Session& session, const SwarmTag& tag, ChunkIndex chunk,
                         std::uint64_t length, std::uint64_t chunk_size) {
  if (!session.pull || session.pull->tag != tag || session.pull->chunk != chunk) {
    session.pull = {tag, chunk};
  }
  session.pull->asked += length;
  session.pull->is_whole = session.pull->asked >= chunk_size;
}

void SessionTable::pull_over(Session& session, const SwarmTag& tag,
                             std::span<const ChunkIndex> chunks) {
  if (session.pull && session.pull->tag == tag &&
      std::ranges::find(chunks, session.pull->chunk) != chunks.end()) {
    session.pull.reset();
  }
}

void SessionTable::relay_queued(TimePoint now, Session& session, std::uint32_t length) {
  session.last_used = now;
  if (session.relay_unsent == 0) {
    session.relay_moved = now;
    session.relay_moved_at = relay_sent_;
    if (length > 0) relaying_.emplace_back(session);
  }
  session.relay_unsent += length;
}

void SessionTable::relay_sent(TimePoint now, Session& session, std::uint32_t length) {
  relay_sent_ += length;
  const Duration measured = now - rate_since_;
  if (measured >= tuning_.rate_window) {
    if (measured <= tuning_.rate_window_max)
      relay_rate_ = static_cast<double>(relay_sent_ - rate_since_at_) / to_seconds(measured);
    rate_since_ = now;
    rate_since_at_ = relay_sent_;
  }
  session.last_used = session.relay_moved = now;
  session.relay_moved_at = relay_sent_;
  session.relay_unsent -= std::min<std::uint64_t>(session.relay_unsent, length);
  if (session.relay_unsent == 0) end_relaying(session);
}

std::uint64_t SessionTable::relay_waiting(TimePoint now, std::uint64_t each_max) const {
  std::uint64_t bytes = 0;
  for (const Session& session : relaying_) {
    if (now >= std::max(session.relay_rests_until, session.slow_until))
      bytes += std::min(session.relay_unsent, each_max);
  }
  return bytes;
}

std::uint64_t SessionTable::unsent_max() const {
  if (relay_rate_ <= 0) return limits::relay_unsent_total_max;
  return static_cast<std::uint64_t>(std::clamp(
      to_seconds(tuning_.backlog_max) * relay_rate_, static_cast<double>(tuning_.backlog_bytes_min),
      static_cast<double>(limits::relay_unsent_total_max)));
}

// Not until they are few: what other nodes send to be passed on would take all the room.
std::optional<std::uint64_t> SessionTable::relay_turn(TimePoint now,
                                                      std::optional<std::uint64_t> turn,
                                                      bool is_behind) const {
  if (relay_waiting(now, UINT64_MAX) < (is_behind ? 1 : unsent_max())) return std::nullopt;
  if (!turn) return relay_sent_ + relay_waiting(now, tuning_.fetch_wait_bytes);
  return relay_sent_ < *turn ? turn : std::nullopt;
}

Duration SessionTable::relay_backlog(TimePoint now) const {
  const auto waiting = static_cast<double>(relay_waiting(now, UINT64_MAX));
  return from_seconds(waiting / std::max(relay_rate_, tuning_.relay_rate_min));
}

std::vector<SessionId> SessionTable::rest_stalled(TimePoint now) {
  std::vector<SessionId> resting;
  const Duration longest = std::max(tuning_.stall_timeout, relay_time(tuning_.stall_bytes));
  for (auto& [id, session] : sessions_) {
    const Duration still = now - session.relay_moved;
    const bool others_moved = relay_sent_ - session.relay_moved_at >= tuning_.stall_bytes;
    const bool stands_still = session.relay_unsent > 0 &&
                              (still >= longest || (still >= limits::relay_stall && others_moved));
    if (stands_still && now >= session.relay_rests_until) session.rest(now);
    if (now < session.relay_rests_until) resting.push_back(id);
  }
  return resting;
}

void SessionTable::check_invariants() const {
  std::size_t count = 0;
  for (const auto& [peer, ids] : by_peer_) {
    count += ids.size();
    for (const SessionId id : ids) WAGGLE_ASSERT(sessions_.at(id).peer == peer);
  }
  WAGGLE_ASSERT(count == sessions_.size());
  for (const auto& [id, session] : sessions_) {
    WAGGLE_ASSERT(session.served.size() <= limits::swarms_max);
  }
}

}  // namespace waggle::transfer
