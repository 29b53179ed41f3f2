// Where `waggle drain` pins a version of a publication. A core. Design:
// docs/internals/publications.md.
#pragma once

#include "base/ids.hpp"
#include "control/snapshots/local_versions.hpp"

namespace waggle::node {

/// A member that stays.
struct Taker {
  NodeId id;
  std::string zone;
  bool has_copy = false;
  bool has_pin = false;
};

struct HandoverStep {
  NodeId to;
  ops::NodeCommand command;
};

/// So many members are asked that have no pin yet.
inline constexpr std::size_t new_takers_max = 16;

/// First the newest version of each name, in case the room runs out. Then the others from the
/// oldest on, so that a taker's `--keep` ends the same ones as this node's would.
/// @param names  the pinned versions of each, newest first
[[nodiscard]] std::vector<SnapshotPtr> handover_order(
    const std::vector<std::vector<SnapshotPtr>>& names);

/// The commands to try in turn, until one succeeds. A member that has a pin is asked too, because
/// it may have begun to drain as well.
/// @param adds_copy  the version is to have as many pins afterwards, as with `publish --copies`
/// @pre the snapshot is pinned
[[nodiscard]] std::vector<HandoverStep> plan_handover(const Snapshot& snapshot, Pinner pinner,
                                                      bool adds_copy, std::vector<Taker> takers);

}  // namespace waggle::node
