// The mesh's timer, and the choice of sessions to close.
#include "transfer/session/session_keeper.hpp"

#include "base/timer_table.hpp"

namespace waggle::transfer {

SessionKeeper::SessionKeeper(TimePoint now, const SessionKeeperTuning& tuning, const NodeId& self,
                             std::size_t mesh_members, const SessionTable& sessions)
    : tuning_(tuning),
      self_(self),
      mesh_members_(mesh_members),
      sessions_(sessions),
      idle_check_at_(now + tuning.idle_check_interval) {}

std::span<const NodeId> SessionKeeper::mesh(std::span<const NodeId> members) const {
  return members.size() <= mesh_members_ ? members : std::span<const NodeId>();
}

void SessionKeeper::add_mesh_sessions(std::span<const NodeId> members,
                                      std::set<SessionId>& kept) const {
  for (const NodeId& member : mesh(members)) {
    if (const auto session = sessions_.newest(member)) kept.insert(*session);
  }
}

void SessionKeeper::members_changed(TimePoint now, std::span<const NodeId> members) {
  if (!mesh(members).empty()) all_at_ = earliest(all_at_, now + tuning_.mesh_delay);
}

std::vector<SessionKeeper::MeshLink> SessionKeeper::maintain_mesh(TimePoint now,
                                                                  std::span<const NodeId> members) {
  std::vector<MeshLink> links;
  const bool is_for_all = all_at_ && now >= *all_at_;
  const bool has_turn = turn_at_ && now >= *turn_at_;
  if (!is_for_all && !has_turn) return links;
  if (is_for_all) all_at_.reset();
  if (has_turn || !turn_at_) turn_at_ = now + tuning_.mesh_interval / tuning_.mesh_turns;
  if (has_turn) ++turn_count_;
  for (const NodeId& member : mesh(members)) {
    const bool is_due = has_turn && (member.prefix() + turn_count_) % tuning_.mesh_turns == 0;
    const auto session = sessions_.newest(member);
    if ((is_due || is_for_all) && (session || self_ < member)) links.push_back({member, session});
  }
  return links;
}

std::vector<SessionId> SessionKeeper::check_idle(TimePoint now, std::span<const NodeId> members,
                                                 std::set<SessionId> in_use) {
  idle_check_at_ = now + tuning_.idle_check_interval;
  add_mesh_sessions(members, in_use);
  std::vector<SessionId> idle;
  for (const auto& [id, session] : sessions_.all()) {
    if (!in_use.contains(id) && now - session.last_used >= tuning_.idle_timeout) idle.push_back(id);
  }
  return idle;
}

bool SessionKeeper::is_crowded() const {
  return sessions_.all().size() >= tuning_.evict_from_count;
}

std::optional<SessionId> SessionKeeper::pick_eviction(TimePoint now,
                                                      std::span<const NodeId> members,
                                                      std::set<SessionId> in_use) const {
  add_mesh_sessions(members, in_use);
  std::optional<SessionId> oldest;
  TimePoint oldest_use = now - tuning_.evict_idle_min;
  for (const auto& [id, session] : sessions_.all()) {
    const bool is_busy = session.is_served() || in_use.contains(id);
    if (is_busy || session.last_used >= oldest_use) continue;
    oldest = id;
    oldest_use = session.last_used;
  }
  return oldest;
}

std::optional<TimePoint> SessionKeeper::poll_timeout() const {
  const auto mesh_at = earliest(all_at_, turn_at_);
  return sessions_.all().empty() ? mesh_at : earliest(mesh_at, idle_check_at_);
}

}  // namespace waggle::transfer
