// The maps of sessions, and the accounts of what waits to be sent on them.
#include "transfer/session/session_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {

void SessionTable::add(TimePoint now, SessionId id, const NodeId& peer, bool is_wide,
                       bool has_offers) {
  const auto [entry, added] = sessions_.emplace(
      id, Session{.peer = peer, .is_wide = is_wide, .has_offers = has_offers, .last_used = now});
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
    std::size_t served = 0, late = 0, blocks = 0;
    for (const auto& [id, other] : sessions_) {
      const Duration waited = now - other.blocks_moved;
      if (!other.is_served() || waited >= tuning_.upload_dead_after) continue;
      ++served;
      blocks += other.unsent_blocks;
      if (waited >= tuning_.upload_late_after) ++late;
    }
    const bool is_late = served >= tuning_.uploads_max && late >= tuning_.late_uploads_min;
    const bool will_be_late =
        link_rate_ > 0 && served >= tuning_.late_uploads_min &&
        static_cast<double>(blocks * limits::block_bytes) >=
            static_cast<double>(link_rate_) * to_seconds(tuning_.upload_late_after);
    if (!continues_chunk && (is_late || will_be_late)) return false;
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
