// The transfer sessions that are up: whose they are, what the other end opened on them, when they
// were last used.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/tally.hpp"
#include "base/time.hpp"
#include "transfer/pull/rate_meter.hpp"
#include "transfer/pull/served_blobs.hpp"
#include "transfer/session/hop_memory.hpp"
#include "transfer/session/session_tuning.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <vector>

namespace waggle::transfer {

struct Session {
  NodeId peer;
  bool is_wide = false;  ///< it takes frames of up to limits::wide_frame_bytes_max
  TimePoint last_used{};
  ServedBlobs served;
  Tally asked_blocks;               ///< request slots: blocks this node waits for on it
  TimePoint answered_at{};          ///< when the last of those came
  std::uint32_t unsent_blocks = 0;  ///< blocks the driver has not reported as sent
  TimePoint blocks_moved{};         ///< when it last did, or had none
  /// A chunk that the other end pulls, until it says that it has it: what sockets have taken may
  /// still be seconds of a narrow link.
  struct Pull {
    SwarmTag tag;
    ChunkIndex chunk{};
    std::uint64_t asked = 0;  ///< bytes
    bool is_whole = false;    ///< all were; of a share or a repair nothing is said
  };
  std::optional<Pull> pull;
  std::uint64_t relay_unsent = 0;               ///< relayed bytes that it has not reported as sent
  std::uint64_t relay_unsent_max = UINT64_MAX;  ///< from here on it takes no stripe
  bool was_relay_full = false;                  ///< and has not drained to half of that since
  TimePoint relay_moved{};                      ///< when it last did, or had nothing to
  std::uint64_t relay_moved_at = 0;             ///< and how much all sessions had sent by then
  TimePoint relay_rests_until{};                ///< it stood still: no stripe before
  Duration relay_rest{};                        ///< how long the last time
  TimePoint slow_until{};                       ///< others say that its node gets things slowly
  TimePoint feeds_until{};                      ///< see FeederRelief
  bool is_far = false;                          ///< its node is in another zone
  HopMemory hops_sent{}, hops_received{};

  /// Something of what it asked for has not come there yet.
  [[nodiscard]] bool is_served() const { return unsent_blocks > 0 || (pull && pull->is_whole); }
  [[nodiscard]] bool has_relay_room() const { return relay_unsent < relay_unsent_max; }
  [[nodiscard]] bool takes_stripes(TimePoint now) const {
    return now >= relay_rests_until && has_relay_room();
  }
};

inline constexpr std::uint32_t short_retry_ms = 100;

/// What BUSY says to the other end: it has much to come already, or others are to be done first.
[[nodiscard]] inline std::uint32_t busy_retry_ms(const Session& session) {
  return session.unsent_blocks > 0 ? short_retry_ms : 1000;
}

/// At most one per SessionId; two of one node are allowed (simultaneous dials). Iteration is in id
/// order.
class SessionTable {
 public:
  SessionTable() = default;
  explicit SessionTable(const UplinkTuning& tuning) : tuning_(tuning) {}
  SessionTable(const SessionTable&) = delete;  // it refers to its own entries
  SessionTable& operator=(const SessionTable&) = delete;

  void add(TimePoint now, SessionId id, const NodeId& peer, bool is_wide = false);
  void remove(SessionId id);
  [[nodiscard]] Session* find(SessionId id);
  /// The newest session with `peer`.
  [[nodiscard]] std::optional<SessionId> newest(const NodeId& peer) const;
  [[nodiscard]] const std::map<SessionId, Session>& all() const { return sessions_; }
  /// Unsent blocks of all sessions: 0 = none, 255 = limits::upload_blocks_busy or more.
  [[nodiscard]] std::uint8_t upload_load() const {
    return static_cast<std::uint8_t>(
        std::min<std::size_t>(UINT8_MAX, unsent_blocks_ * UINT8_MAX / limits::upload_blocks_busy));
  }
  /// A block that the other end asks for. @return whether it is to be sent: not while
  /// limits::requests_per_peer_max of them wait for it, nor, when it has nothing to come, while six
  /// others have and two of them wait half a second for more. A few who soon have a whole chunk,
  /// and can give it to the rest, are worth more than many with a part each.
  [[nodiscard]] bool take_request(TimePoint now, Session& session, bool continues_chunk = false);
  void block_sent(TimePoint now, Session& session);
  /// A request that was taken, for `length` bytes of a chunk.
  static void pulls(Session& session, const SwarmTag& tag, ChunkIndex chunk, std::uint64_t length,
                    std::uint64_t chunk_size);
  /// The other end has these chunks, or does not want them any more.
  static void pull_over(Session& session, const SwarmTag& tag, std::span<const ChunkIndex> chunks);
  /// A relayed frame waits for the session's socket.
  void relay_queued(TimePoint now, Session& session, std::uint32_t length);
  /// It has left for it.
  void relay_sent(TimePoint now, Session& session, std::uint32_t length);
  /// See Exchange::relay_turn(). Waiting fetches get successive turns, so that many together read
  /// no faster than one.
  [[nodiscard]] std::optional<std::uint64_t> relay_turn(TimePoint now,
                                                        std::optional<std::uint64_t> turn);
  /// True if the relayed bytes that wait need this long to leave at the recent rate, and are at
  /// least `bytes_min`. Sessions that stand still do not count. While the rate is unknown, the
  /// limit is that of a fetch.
  [[nodiscard]] bool has_relay_backlog(TimePoint now, Duration time,
                                       std::uint64_t bytes_min = 1) const;
  /// How long so many relayed bytes took to leave of late; 0 while that is not known.
  [[nodiscard]] Duration relay_time(std::uint64_t bytes) const { return relayed_.expected(bytes); }
  /// The inverse of relay_time().
  [[nodiscard]] std::uint64_t relayed_in(Duration time) const { return relayed_.bytes_in(time); }
  /// The size of the frames in which stripes leave on sessions.
  [[nodiscard]] std::uint32_t relay_frame_bytes() const;
  /// How often a session without room for stripes has drained.
  [[nodiscard]] std::uint64_t relay_drains() const { return relay_drains_; }
  /// Lets stalled sessions rest (UplinkTuning::stall_timeout). Returns all that rest, ascending.
  [[nodiscard]] std::vector<SessionId> rest_stalled(TimePoint now);
  void check_invariants() const;

 private:
  void end_relaying(const Session& session) {
    std::erase_if(relaying_, [&](const Session& other) { return &other == &session; });
  }
  /// Relayed bytes not sent yet, of each session at most `each_max`; none of those that stand
  /// still or are slow: what waits for them does not wait for this node's link.
  [[nodiscard]] std::uint64_t relay_waiting(TimePoint now, std::uint64_t each_max) const;
  /// Of one session's relayed bytes, before it takes no further stripe.
  [[nodiscard]] std::uint64_t queue_bytes() const;
  /// Of all relayed bytes together, before a fetch waits for its turn.
  [[nodiscard]] std::uint64_t unsent_max() const;

  UplinkTuning tuning_;
  std::map<SessionId, Session> sessions_;
  std::unordered_map<SessionId, Session*> by_id_;  ///< for find(), which every frame calls often
  std::unordered_map<NodeId, std::set<SessionId>> by_peer_;
  std::vector<std::reference_wrapper<const Session>>
      relaying_;                   ///< those with relay_unsent: few of hundreds
  FlowMeter relayed_;              ///< what all sessions have sent
  std::size_t unsent_blocks_ = 0;  ///< of all sessions
  std::uint64_t relay_drains_ = 0;
  std::uint64_t last_turn_ = 0;
};

}  // namespace waggle::transfer
