// Which sessions a node keeps, and which it ends.
#include "base/limits.hpp"
#include "transfer/exchange_impl.hpp"

#include <optional>
#include <set>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration session_idle_max = 30s;
constexpr std::size_t sessions_many =
    limits::sessions_max * 3 / 4;             // for each further one goes one
constexpr Duration session_rest_min = 250ms;  // that was not used for so long
constexpr Duration mesh_period = 60s;  // Linux forgets a connection's least round trip after 300 s

}  // namespace

std::span<const NodeId> Exchange::Impl::mesh() const {
  const auto members = context.view.registrar_candidates();
  return members.size() <= config.mesh_members ? members : std::span<const NodeId>();
}

void Exchange::Impl::keep_mesh(TimePoint now) {
  mesh_at = now + mesh_period;
  for (const NodeId& node : mesh()) {
    if (const auto session = context.sessions.newest(node)) {
      context.send(*session, CloseMessage{});  // of no swarm: bytes for TCP to time
    } else if (context.self() < node && !context.scores.is_banned(now, node)) {
      context.emit(EnsureSession{node});
    }
  }
}

std::set<SessionId> Exchange::Impl::kept_sessions() const {
  std::set<SessionId> used{group_session};
  for (const auto& [id, swarm] : swarms) {
    for (const SessionId session : swarm->peer_sessions()) used.insert(session);
  }
  for (const NodeId& node : mesh()) {
    if (const auto session = context.sessions.newest(node)) used.insert(*session);
  }
  return used;
}

void Exchange::Impl::close_idle_sessions(TimePoint now) {
  sessions_at = now + session_check_period;
  const std::set<SessionId> used = kept_sessions();
  for (const auto& [id, session] : context.sessions.all()) {
    if (used.contains(id)) continue;
    if (now - session.last_used < session_idle_max) continue;
    context.emit(CloseSession{id, "idle"});
    context.sessions.find(id)->last_used = now;  // asked once per period
  }
}

// In a large swarm hops change with every node that comes. A node without room for a session could
// pass nothing on to the new ones, and would be of no use as a holder.
void Exchange::Impl::make_room_for_sessions(TimePoint now) {
  if (context.sessions.all().size() < sessions_many) return;
  const std::set<SessionId> used = kept_sessions();
  std::optional<SessionId> oldest;
  TimePoint used_at = now - session_rest_min;
  for (const auto& [id, session] : context.sessions.all()) {
    const bool is_busy = session.relay_unsent > 0 || session.is_served() || used.contains(id);
    if (is_busy || session.last_used >= used_at) continue;
    oldest = id;
    used_at = session.last_used;
  }
  if (!oldest) return;
  context.emit(CloseSession{*oldest, "room for others"});
  context.sessions.find(*oldest)->last_used = now;
}

}  // namespace waggle::transfer
