// Who misbehaved on authenticated sessions. Nobody bans a node on another one's word.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace waggle::transfer {

/// Points per node, by default decaying by 10 a minute; 100 points ban for 10 minutes, doubling per
/// ban up to 24 h. Holds at most limits::members_max nodes: the one with the lowest score goes
/// first.
/// @source docs/internals/verification.md
class PeerScores {
 public:
  PeerScores() = default;
  explicit PeerScores(const SwarmTuning::Bans& tuning) : tuning_(&tuning) {}

  static constexpr double wrong_bytes = 100;
  static constexpr double malformed_frame = 50;

  /// True when this bans the node now, or refuses one that was only banned.
  bool add(TimePoint now, const NodeId& node, double points);
  /// Nothing that it sends or says is used.
  [[nodiscard]] bool is_banned(TimePoint now, const NodeId& node) const;
  /// Banned for malformed messages: what it asks for is not answered either.
  [[nodiscard]] bool is_refused(TimePoint now, const NodeId& node) const;
  /// Ascending.
  [[nodiscard]] std::vector<NodeId> banned(TimePoint now) const;
  [[nodiscard]] std::uint64_t bans() const { return bans_; }

 private:
  struct Entry {
    double points = 0;
    TimePoint updated{};
    TimePoint banned_until{};
    std::uint32_t bans = 0;
    bool refused = false;  ///< as of the last ban
  };
  void make_room();

  const SwarmTuning::Bans* tuning_ = &default_swarm_tuning.bans;
  std::map<NodeId, Entry> entries_;
  std::uint64_t bans_ = 0;
};

}  // namespace waggle::transfer
