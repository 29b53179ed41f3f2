// What all swarms of a node share: outputs, sessions, scores, the claims core, budgets.
#pragma once

#include "base/limits.hpp"
#include "base/prng.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/exchange.hpp"
#include "transfer/multicast/group_cast.hpp"
#include "transfer/multicast/group_floor.hpp"
#include "transfer/multicast/group_listeners.hpp"
#include "transfer/permits/leases.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/session/session_table.hpp"
#include "transfer/verify/peer_scores.hpp"
#include "transfer/verify/proof.hpp"
#include "transfer/verify/tainted.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace waggle::transfer {

inline constexpr Duration origin_down_time = std::chrono::seconds(15);
/// Per chunk, what its signers said.
using DisputedCrecs = std::map<ChunkIndex, std::vector<Crec>>;

/// Owned by the exchange; lives longer than every swarm.
struct ExchangeContext {
  const ExchangeConfig& config;
  const Identity& identity;
  ClusterView& view;
  Claims& claims;
  Leases& leases;
  Prng prng;
  std::deque<ExchangeOutput> outputs{};
  SessionTable sessions{};
  PeerScores scores{};
  ExchangeStats stats{};
  TaintedDigests tainted{};
  std::map<Digest, std::uint64_t> complete{};  ///< blobs this node can serve, with their sizes
  std::map<std::string, std::uint64_t> upstream_bytes{};  ///< taken from each origin so far
  std::map<std::string, TimePoint> down_origins{};        ///< gone a moment ago: since when
  GroupListeners listeners{};
  GroupFloor floor{};
  struct GroupSender {
    TimePoint heard{};
    std::optional<TimePoint> told;  ///< that it is heard
    std::optional<SessionId> told_on;
    TimePoint dial_at{};  ///< not before, for that
  };
  std::map<NodeId, GroupSender> group_senders{};
  std::uint64_t download_bytes = 0;  ///< of chunks begun, all swarms
  std::uint64_t next_fetch = 1;
  std::map<FetchId, SwarmId> fetches{};     ///< whose upstream request it is
  std::map<SwarmTag, SwarmId> claimants{};  ///< whose claims go by this tag
  /// CRECs of refuted swarms that ended before upstream's own bytes told who lied; at most
  /// limits::disputed_swarms_max.
  std::map<SwarmTag, DisputedCrecs> disputed{};
  std::vector<NodeId> banned{};  ///< since the last settling: every swarm drops them
  std::optional<NodeId> last_banned{};
  bool claims_dirty = false;  ///< some swarm's need of extents changed

  [[nodiscard]] const NodeId& self() const { return identity.node_id(); }
  /// This origin gave a swarm nothing for some time: swarms that begin now need one failure to
  /// know.
  void origin_down(TimePoint now, const std::string& origin) {
    std::erase_if(down_origins,
                  [&](const auto& entry) { return now - entry.second >= origin_down_time; });
    if (down_origins.size() < limits::swarms_max) down_origins.try_emplace(origin, now);
  }
  [[nodiscard]] bool was_origin_down(TimePoint now, const std::string& origin,
                                     TimePoint before) const {
    const auto found = down_origins.find(origin);
    return found != down_origins.end() && found->second <= before &&
           now - found->second < origin_down_time;
  }
  /// Whether a block that the other end asks for is to be sent; else it is told BUSY.
  [[nodiscard]] bool take_request(TimePoint now, SessionId id, const RequestMessage& message,
                                  std::uint64_t chunk_size) {
    if (!config.reports_sent_blocks) return true;
    Session& session = *sessions.find(id);
    if (!sessions.take_request(now, session)) {
      send(id, BusyMessage{message.tag, busy_retry_ms(session)});
      return false;
    }
    SessionTable::pulls(session, message.tag, message.chunk, message.length, chunk_size);
    return true;
  }
  /// To who sends to the group, every now and then: or it would send this node everything twice.
  void say_heard(TimePoint now, const NodeId& sender, const SwarmTag& tag) {
    GroupSender& known = group_senders[sender];
    const auto session = sessions.newest(sender);
    if (!session && now >= known.dial_at) {
      known.dial_at = now + std::chrono::seconds(1);
      emit(EnsureSession{sender});
    }
    // Of two sessions that were dialled at one moment one ends, and what was said on it is lost.
    const bool is_said = known.told && known.told_on == session;
    if (!session || (is_said && now - *known.told < GroupListeners::said_again)) return;
    known.told = now;
    known.told_on = session;
    send(*session, HearMessage{tag});
  }
  /// To `node`, while it sends to the group.
  [[nodiscard]] std::optional<SessionId> caster_session(TimePoint now, const NodeId& node) const {
    const auto known = group_senders.find(node);
    const bool sends = known != group_senders.end() && now - known->second.heard < GroupCast::pause;
    return sends ? sessions.newest(node) : std::nullopt;
  }
  /// It sends to the group, at its link's rate: what it is asked for everybody waits for.
  [[nodiscard]] bool is_casting(TimePoint now, const NodeId& node) const {
    constexpr Duration between_stripes = std::chrono::seconds(1);
    const auto known = group_senders.find(node);
    return known != group_senders.end() && now - known->second.heard < between_stripes;
  }
  void emit(ExchangeOutput output) { outputs.push_back(std::move(output)); }
  void score(TimePoint now, const NodeId& node, double points) {
    if (!scores.add(now, node, points)) return;
    banned.push_back(node);
    last_banned = node;
    claims_dirty = true;  // the registrars of all blobs hear of it
  }
  void send(SessionId session, const SessionMessage& message) {
    emit(SendControl{session, encode(message)});
  }
  void send(SessionId session, RelayMessage message) {
    if (Session* entry = sessions.find(session)) entry->hops_sent.shorten(message);
    emit(SendControl{session, encode(message)});
  }
  /// Not all members have sessions with each other, or hear of each other at once.
  [[nodiscard]] bool is_cluster_large() const {
    return view.registrar_candidates().size() > limits::small_cluster_max;
  }
};

}  // namespace waggle::transfer
