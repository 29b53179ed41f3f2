// The maps of sessions, and the accounts of what waits to be sent on them.
#include "transfer/session/session_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {

void SessionTable::add(TimePoint now, SessionId id, const NodeId& peer, bool is_wide) {
  const auto [entry, added] =
      sessions_.emplace(id, Session{.peer = peer, .is_wide = is_wide, .last_used = now});
  WAGGLE_ASSERT(added);
  by_id_.emplace(id, &entry->second);
  by_peer_[peer].insert(id);
}

void SessionTable::remove(SessionId id) {
  const auto it = sessions_.find(id);
  if (it == sessions_.end()) return;
  const auto peer = by_peer_.find(it->second.peer);
  peer->second.erase(id);
  if (peer->second.empty()) by_peer_.erase(peer);
  end_relaying(it->second);
  unsent_blocks_ -= it->second.unsent_blocks;
  by_id_.erase(id);
  sessions_.erase(it);
}

Session* SessionTable::find(SessionId id) {
  const auto it = by_id_.find(id);
  return it == by_id_.end() ? nullptr : it->second;
}

std::optional<SessionId> SessionTable::newest(const NodeId& peer) const {
  const auto it = by_peer_.find(peer);
  if (it == by_peer_.end()) return std::nullopt;
  return *it->second.rbegin();
}

bool SessionTable::take_request(TimePoint now, Session& session, bool continues_chunk) {
  if (session.unsent_blocks >= limits::requests_per_peer_max) return false;
  if (!session.is_served()) {
    std::size_t served = 0, late = 0;
    for (const auto& [id, other] : sessions_) {
      const Duration waited = now - other.blocks_moved;
      if (!other.is_served() || waited >= tuning_.upload_dead_after) continue;
      ++served;
      if (waited >= tuning_.upload_late_after) ++late;
    }
    if (!continues_chunk && served >= tuning_.uploads_max && late >= tuning_.late_uploads_min)
      return false;
    session.blocks_moved = now;
  }
  ++session.unsent_blocks;
  ++unsent_blocks_;
  return true;
}

void SessionTable::block_sent(TimePoint now, Session& session) {
  session.last_used = session.blocks_moved = now;
  if (session.unsent_blocks == 0) return;
  --session.unsent_blocks;
  --unsent_blocks_;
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
    session.relay_moved_at = relayed_.total();
    if (length > 0) relaying_.emplace_back(session);
  }
  session.relay_unsent += length;
  session.relay_unsent_max = queue_bytes();
  session.was_relay_full = session.was_relay_full || !session.has_relay_room();
}

void SessionTable::relay_sent(TimePoint now, Session& session, std::uint32_t length) {
  relayed_.add(now, length);
  session.last_used = session.relay_moved = now;
  session.relay_moved_at = relayed_.total();
  session.relay_unsent -= std::min<std::uint64_t>(session.relay_unsent, length);
  if (session.relay_unsent == 0) end_relaying(session);
  if (session.was_relay_full && session.relay_unsent <= session.relay_unsent_max / 2) {
    session.was_relay_full = false;
    ++relay_drains_;
  }
}

std::uint64_t SessionTable::relay_waiting(TimePoint now, std::uint64_t each_max) const {
  std::uint64_t bytes = 0;
  for (const Session& session : relaying_) {
    if (now >= std::max(session.relay_rests_until, session.slow_until))
      bytes += std::min(session.relay_unsent, each_max);
  }
  return bytes;
}

std::uint64_t SessionTable::queue_bytes() const {
  return std::clamp(relayed_.bytes_in(tuning_.queue_time), tuning_.queue_bytes_min,
                    tuning_.queue_bytes_max);
}

std::uint64_t SessionTable::unsent_max() const {
  const std::uint64_t in_time = relayed_.bytes_in(tuning_.backlog_max);
  const std::uint64_t most = std::max(2 * tuning_.queue_bytes_min, queue_bytes() / 2);
  return in_time == 0 ? most : std::clamp(in_time, most / 4, most);
}

std::uint32_t SessionTable::relay_frame_bytes() const {
  const bool is_fast = relayed_.bytes_in(tuning_.whole_stripe_time) >= limits::block_bytes;
  return static_cast<std::uint32_t>(is_fast ? limits::block_bytes : limits::relay_frame_bytes);
}

// A fetch does not wait until few bytes are queued: what other nodes send to be forwarded would
// take all the room. One session alone never stops it.
std::optional<std::uint64_t> SessionTable::relay_turn(TimePoint now,
                                                      std::optional<std::uint64_t> turn) {
  const std::uint64_t most = unsent_max();
  if (relay_waiting(now, std::clamp(tuning_.queue_bytes_min, most / 2, most - 1)) < most) {
    last_turn_ = 0;
    return std::nullopt;
  }
  if (!turn) {
    last_turn_ =
        std::max(last_turn_, relayed_.total()) + relay_waiting(now, tuning_.fetch_wait_bytes);
    return last_turn_;
  }
  return relayed_.total() < *turn ? turn : std::nullopt;
}

bool SessionTable::has_relay_backlog(TimePoint now, Duration time, std::uint64_t bytes_min) const {
  const std::uint64_t usual = relayed_.bytes_in(time);
  const std::uint64_t most = usual == 0 ? unsent_max() : std::max(usual, bytes_min);
  return relay_waiting(now, UINT64_MAX) >= most;
}

std::vector<SessionId> SessionTable::rest_stalled(TimePoint now) {
  std::vector<SessionId> resting;
  const Duration longest = std::max(tuning_.stall_timeout, relay_time(tuning_.stall_bytes));
  for (auto& [id, session] : sessions_) {
    const Duration still = now - session.relay_moved;
    const bool others_moved = relayed_.total() - session.relay_moved_at >= tuning_.stall_bytes;
    const bool stands_still =
        session.relay_unsent > 0 &&
        (still >= longest || (still >= tuning_.stall_timeout / 2 && others_moved));
    if (stands_still && now >= session.relay_rests_until) {
      const bool is_again = now - session.relay_rests_until < session.relay_rest;
      session.relay_rest =
          is_again ? std::min(2 * session.relay_rest, tuning_.rest_max) : tuning_.rest_first;
      session.relay_rests_until = now + session.relay_rest;
    }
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
  WAGGLE_ASSERT(count == sessions_.size() && by_id_.size() == count);
  std::size_t unsent_blocks = 0;
  for (const auto& [id, session] : sessions_) {
    WAGGLE_ASSERT(session.served.size() <= limits::swarms_max + limits::swarms_max / 16);
    unsent_blocks += session.unsent_blocks;
  }
  WAGGLE_ASSERT(unsent_blocks == unsent_blocks_);
}

}  // namespace waggle::transfer
