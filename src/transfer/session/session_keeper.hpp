// Decides which sessions a node keeps open: it maintains the full mesh of a small cluster and picks
// idle sessions to close. A part of the exchange.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/session/session_table.hpp"
#include "transfer/session/session_tuning.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace waggle::transfer {

/// In a cluster of up to `mesh_members` every pair of members keeps a session, and the smaller id
/// dials. Other sessions last while a swarm uses them. `members` is always the sorted list of live
/// members, this node included, and `in_use` the sessions that swarms need.
class SessionKeeper {
 public:
  /// A member of the mesh that needs attention.
  struct MeshLink {
    NodeId member;
    std::optional<SessionId> session;  ///< set: send a keepalive on it; unset: dial the member
    bool operator==(const MeshLink&) const = default;
  };

  /// @param sessions  must outlive the keeper
  SessionKeeper(TimePoint now, const SessionKeeperTuning& tuning, const NodeId& self,
                std::size_t mesh_members, const SessionTable& sessions);

  void members_changed(TimePoint now, std::span<const NodeId> members);
  /// Returns the keepalives and dials that are due, in member order.
  [[nodiscard]] std::vector<MeshLink> maintain_mesh(TimePoint now, std::span<const NodeId> members);

  [[nodiscard]] bool is_idle_check_due(TimePoint now) const { return idle_check_at_ <= now; }
  /// Returns the sessions to close, ascending, and schedules the next check.
  [[nodiscard]] std::vector<SessionId> check_idle(TimePoint now, std::span<const NodeId> members,
                                                  std::set<SessionId> in_use);

  /// True if a new session should evict an old one. A node without room for sessions could not
  /// serve a node that joins a large swarm.
  [[nodiscard]] bool is_crowded() const;
  /// Returns the least recently used session that is not needed and has nothing to send.
  [[nodiscard]] std::optional<SessionId> pick_eviction(TimePoint now,
                                                       std::span<const NodeId> members,
                                                       std::set<SessionId> in_use) const;

  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

 private:
  /// `members`, or nobody if the cluster is too large for a mesh.
  [[nodiscard]] std::span<const NodeId> mesh(std::span<const NodeId> members) const;
  void add_mesh_sessions(std::span<const NodeId> members, std::set<SessionId>& kept) const;

  SessionKeeperTuning tuning_;
  NodeId self_;
  std::size_t mesh_members_;
  const SessionTable& sessions_;
  TimePoint idle_check_at_;
  std::optional<TimePoint> all_at_;  ///< after a change of members
  std::optional<TimePoint> turn_at_;
  std::uint64_t turn_count_ = 0;
};

}  // namespace waggle::transfer
