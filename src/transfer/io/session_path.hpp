// Decides when a session is dialled again because its network path has failed or a better one may
// be back. A core: TcpDriver reads the kernel's counters and dials. Page:
// docs/internals/networks.md.
#pragma once

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/io/connection_id.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

namespace waggle::transfer {

/// The kernel's view of one connection. A peer's kernel acknowledges data however busy its process
/// is, and the retransmission timeout grows with a link's queue.
struct ConnectionReading {
  ConnectionId id{};
  std::uint64_t acked_bytes = 0;
  std::uint64_t pending_bytes = 0;    ///< unsent or unacknowledged
  std::uint64_t retransmissions = 0;  ///< segments, in all
  unsigned timeouts = 0;              ///< retransmission timeouts since the last acknowledged byte
  Duration quiet_for{};               ///< since the last packet from the peer
  Duration round_trip{};
  int segment_bytes = 0;  ///< the most that it sends; 0: unknown
};

/// How to connect to one peer.
struct DialPlan {
  std::vector<Endpoint> addresses;  ///< tried in this order; the first that accepts is used
  Duration stagger{};               ///< the head start of each address over the next
  Duration timeout{};               ///< for all addresses together, without the handshake
  int segment_bytes = 0;            ///< TCP's maximum segment size; 0: the kernel's
};

/// A dial whose session replaces the open one, which goes on until then.
struct Redial {
  enum class Cause : std::uint8_t {
    failover,     ///< nothing arrives; only another address can help
    silence,      ///< a connection is dead; the session ends if the dial fails or has no address
    improvement,  ///< to a preferred address, or with segments of full size
  };
  Cause cause = Cause::failover;
  DialPlan plan;
};

/// The path of one session. `addresses` is always what the peer advertises, the preferred first.
class SessionPath {
 public:
  /// @param remote  the endpoint that was dialled, or that the peer came from
  SessionPath(TimePoint now, const Endpoint& remote, bool outgoing, const PathTuning& tuning);
  /// The session was opened by `redial` and replaces the one of `before`.
  void take_over(const SessionPath& before, const Redial& redial);

  void note_send(TimePoint now) { active_at_ = now; }
  /// True while observe() should be called every PathTuning::sample_interval.
  [[nodiscard]] bool is_watched(TimePoint now) const;
  /// @param readings  of all connections of the session
  void observe(TimePoint now, std::span<const ConnectionReading> readings);
  /// The session's local address has left the machine.
  void strand() { is_stranded_ = true; }

  /// Returns the dial that is due. @pre no dial that it returned is still running
  [[nodiscard]] std::optional<Redial> plan(TimePoint now, std::vector<Endpoint> addresses);
  /// True if a connection to `reached` should still replace the session.
  [[nodiscard]] bool wants(const Redial& redial, const Endpoint& reached) const;
  /// The dial opened no session. Returns true if this one must end.
  /// @param was_answered  an address accepted the connection, and the handshake failed
  [[nodiscard]] bool handle_failure(TimePoint now, const Redial& redial, bool was_answered);

  /// True if a dial that began at `began` cannot have crossed the one that opened this session, so
  /// its dialler means to replace it.
  [[nodiscard]] bool precedes(TimePoint began) const {
    return began - opened_at_ >= tuning_.settled_after;
  }
  /// True if not even small segments get through, so that the peer belongs in quarantine.
  [[nodiscard]] bool has_failed_trial() const { return trial_.verdict == Trial::Verdict::failed; }
  [[nodiscard]] int segment_bytes() const { return segment_bytes_; }

 private:
  /// The connection that has waited longest for an acknowledgement after a timeout.
  struct Stall {
    ConnectionReading reading;
    TimePoint since;
    bool has_tried_failover = false;
  };
  /// Whether a session with small segments delivers.
  struct Trial {
    enum class Verdict : std::uint8_t { open, passed, failed };
    Verdict verdict = Verdict::open;
    std::optional<TimePoint> since;  ///< data has been waiting at every reading since then
    ConnectionReading before{};      ///< the sum of the connections at that time
  };
  [[nodiscard]] bool is_silent() const;
  void observe_trial(TimePoint now, const ConnectionReading& total);
  [[nodiscard]] std::optional<Redial> plan_rescue(std::vector<Endpoint> addresses);
  [[nodiscard]] std::optional<Redial> plan_improvement(TimePoint now,
                                                       std::vector<Endpoint> addresses);

  PathTuning tuning_;
  Endpoint remote_;
  bool outgoing_;
  TimePoint opened_at_;
  std::optional<TimePoint> active_at_;
  TimePoint observed_at_{};
  std::uint64_t acked_bytes_ = 0;
  std::optional<Stall> stall_;
  Trial trial_;
  bool is_quiet_ = false;  ///< nothing arrives on any connection
  bool is_stranded_ = false;
  bool is_improvement_ = false;
  int segment_bytes_ = 0;
  Duration return_hold_, widen_hold_{};
  TimePoint return_at_, widen_at_{};
};

/// The peers that get no session for a while, because their path carries no payload.
class PathQuarantine {
 public:
  /// Forgets the entries that have ended.
  void add(TimePoint now, const NodeId& peer, Duration time) {
    std::erase_if(until_, [now](const auto& entry) { return entry.second <= now; });
    until_[peer] = now + time;
  }
  [[nodiscard]] bool contains(TimePoint now, const NodeId& peer) const {
    const auto found = until_.find(peer);
    return found != until_.end() && now < found->second;
  }

 private:
  std::map<NodeId, TimePoint> until_;
};

/// A session's path as operators see it.
struct PathInUse {
  std::optional<Endpoint> advertised;  ///< the peer's address in use; unset if it is none of them
  /// The peer prefers another address, of an IP family that this node has too.
  bool is_fallback = false;
};
[[nodiscard]] PathInUse path_in_use(const Endpoint& remote, std::span<const Endpoint> addresses,
                                    std::span<const Endpoint> own_addresses);

}  // namespace waggle::transfer
