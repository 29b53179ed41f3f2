// One peer of one swarm as this node sees it. A value with no behaviour beyond its own fields.
#pragma once

#include "base/bitfield.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/pull/rate_meter.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// Of the median rate: a slower peer gets one chunk at a time and is the first to be replaced.
inline constexpr double slow_share = 0.25;

struct SwarmPeer {
  enum class Link : std::uint8_t {
    dialing,  ///< no session yet
    opening,  ///< OPEN sent, nothing heard
    ready,    ///< its state is known
  } link = Link::dialing;
  SessionId session{};
  bool outgoing = false;
  TimePoint since{};                  ///< of the link state
  std::optional<std::uint64_t> size;  ///< as it says
  bool all = false;
  Bitfield have;           ///< counted in availability while ready and of our size
  bool counted = false;    ///< its chunks are in availability
  Bitfield unprovable;     ///< chunks it cannot vouch for in a way that we can check
  TimePoint busy_until{};  ///< as it says
  TimePoint late_until{};  ///< what it was asked for did not come in time: others are asked first
  RateMeter rate;
  TimePoint last_chunk{};  ///< when its last chunk was whole
  std::optional<TimePoint> list_asked;
  bool awaits_list = false;                   ///< it asked for one when this node had none
  bool leads = false;                         ///< this node follows its running proof
  std::optional<std::uint32_t> follows_from;  ///< the next state to tell it; none: it did not ask
  std::uint32_t timeouts = 0;
  bool banned = false;  ///< here: it is asked for nothing, and gets what it asks for

  [[nodiscard]] bool has(ChunkIndex chunk) const {
    return counted && (all || have.test(to_value(chunk)));
  }
  /// Requests of `bytes` each that keep it busy: several round trips of a LAN at its rate.
  [[nodiscard]] std::size_t pipeline(std::uint64_t bytes) const {
    constexpr Duration busy_for = std::chrono::milliseconds(4);
    return static_cast<std::size_t>(rate.rate().value_or(0) * to_seconds(busy_for)) / bytes;
  }
};

/// A block asked of a scarce source.
struct AskedShare {
  SessionId session{};
  ChunkIndex chunk{};
  std::size_t block = 0;
  TimePoint since{};
  std::uint32_t waiting = 0;  ///< frames that have not come
};

struct SwarmShares {
  std::optional<TimePoint> since;     ///< the first peer that could be asked for this node's share
  std::optional<TimePoint> taken_at;  ///< nothing of it is open since
  std::vector<AskedShare> asked;      ///< and not received
  std::optional<TimePoint> drawn_at;  ///< its first block, by lot
};

/// A node that may become a peer.
struct PeerCandidate {
  bool holder = false;
  bool dead_end = false;  ///< rejected us, or is refused here: not tried again in this swarm
  bool slow = false;      ///< gets the blob slowly, or is banned here: only gets stripes
  std::optional<TimePoint> called_slow;  ///< when last
  std::uint32_t failures = 0;
  std::uint32_t turn = UINT32_MAX;  ///< among the holders that the index named last
  TimePoint retry_at{};
  TimePoint relay_dial_at{};               ///< not dialled for a stripe's sake before
  std::optional<TimePoint> awaited_until;  ///< stripes wait for its session; none: not asked yet
};

}  // namespace waggle::transfer
