// The transfer sessions that are up: whose they are, what the other end opened on them, when they
// were last used.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/tally.hpp"
#include "base/time.hpp"
#include "transfer/pull/served_blobs.hpp"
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
  bool is_wide = false;    ///< it takes frames of up to limits::wide_frame_bytes_max
  bool has_offers = true;  ///< false for releases up to 0.5.0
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
  bool is_far = false;  ///< its node is in another zone

  /// Something of what it asked for has not come there yet.
  [[nodiscard]] bool is_served() const { return unsent_blocks > 0 || (pull && pull->is_whole); }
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

  void add(TimePoint now, SessionId id, const NodeId& peer, bool is_wide = false,
           bool has_offers = true);
  void remove(SessionId id);
  [[nodiscard]] Session* find(SessionId id);
  /// The newest session with `peer`.
  [[nodiscard]] std::optional<SessionId> newest(const NodeId& peer) const;
  [[nodiscard]] const std::map<SessionId, Session>& all() const { return sessions_; }
  [[nodiscard]] std::size_t unsent_blocks() const { return unsent_blocks_; }

  /// Returns true if a requested block is to be sent. A session may have
  /// limits::requests_per_peer_max unsent ones; one that has none is admitted by UplinkTuning.
  [[nodiscard]] bool take_request(TimePoint now, Session& session, bool continues_chunk = false);
  void block_sent(TimePoint now, Session& session);
  /// A request that was taken, for `length` bytes of a chunk.
  static void pulls(Session& session, const SwarmTag& tag, ChunkIndex chunk, std::uint64_t length,
                    std::uint64_t chunk_size);
  /// The other end has these chunks, or does not want them any more.
  static void pull_over(Session& session, const SwarmTag& tag, std::span<const ChunkIndex> chunks);
  void check_invariants() const;
  /// This node's [bytes/s]; 0 if it is unknown.
  void set_link_rate(std::uint64_t rate) { link_rate_ = rate; }

 private:
  UplinkTuning tuning_;
  std::uint64_t link_rate_ = 0;
  std::map<SessionId, Session> sessions_;
  std::unordered_map<SessionId, Session*> by_id_;  ///< for find(), which every frame calls often
  std::unordered_map<NodeId, std::set<SessionId>> by_peer_;
  std::size_t unsent_blocks_ = 0;  ///< of all sessions
};

}  // namespace waggle::transfer
