// The inside of Exchange: its swarms, and what they share. For exchange*.cpp only.
#pragma once

#include "transfer/exchange.hpp"
#include "transfer/exchange_context.hpp"
#include "transfer/pull/blob_server.hpp"
#include "transfer/swarm/swarm.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace waggle::transfer {

/// Between two blobs that nobody brings and this node takes up beside what it fetches.
inline constexpr Duration first_byte_period = std::chrono::milliseconds(200);
inline constexpr Duration session_check_period = std::chrono::seconds(5);

struct Exchange::Impl {
  Impl(const ExchangeConfig& given, const Identity& identity, ClusterView& view, TimePoint now);

  /// How many swarms of an origin may ask for extents; grows while nobody grants any.
  struct Offer {
    std::size_t width = 1;
    TimePoint grow_at{};
    TimePoint first_byte_at{};  ///< when one more may ask that waits for its first byte
  };

  Swarm* find(SwarmId id) {
    const auto it = swarms.find(id);
    return it == swarms.end() ? nullptr : it->second.get();
  }
  Swarm* find(const SwarmTag& tag) {
    const auto it = tags.find(tag);
    return it == tags.end() ? nullptr : find(it->second);
  }
  /// Whose claims go by this tag.
  Swarm* find_claimant(const SwarmTag& tag) {
    const auto it = context.claimants.find(tag);
    return it == context.claimants.end() ? nullptr : find(it->second);
  }
  Swarm* of_fetch(FetchId fetch) {
    const auto it = context.fetches.find(fetch);
    return it == context.fetches.end() ? nullptr : find(it->second);
  }

  void settle(TimePoint now);
  bool drain_claims(TimePoint now);
  void drop_banned(TimePoint now);
  [[nodiscard]] bool take_up(TimePoint now, const Swarm& swarm, Offer& offer) const;
  /// Extents of one origin that this node may fetch at once for these swarms.
  [[nodiscard]] std::uint32_t extents_max(const std::vector<Swarm*>& asking) const;
  void share_permits(TimePoint now);
  void sweep();
  /// Closes the oldest swarms without readers, so that one more swarm fits.
  void close_idle_swarms(TimePoint now);
  /// With whom a session is kept, in use or not; this node among them.
  [[nodiscard]] std::span<const NodeId> mesh() const;
  void keep_mesh(TimePoint now);
  [[nodiscard]] std::set<SessionId> kept_sessions() const;
  void close_idle_sessions(TimePoint now);
  void make_room_for_sessions(TimePoint now);
  void dispatch(TimePoint now, SessionId id, const SessionMessage& message);

  const ExchangeConfig config;
  Claims claims;
  Leases leases;
  ExchangeContext context;
  std::map<SwarmId, std::unique_ptr<Swarm>> swarms;
  std::map<SwarmTag, SwarmId> tags;
  std::map<std::string, Offer> offers;
  BlobServer server;
  std::uint64_t next_swarm = 1;
  TimePoint sessions_at;
  std::optional<TimePoint> mesh_at;
};

}  // namespace waggle::transfer
