// Where the other nodes of one swarm stand relative to this one. Reasons: docs/design/waves.md.
#pragma once

#include "transfer/waves/status_board.hpp"

#include <compare>
#include <optional>
#include <tuple>
#include <vector>

namespace waggle::transfer {

/// How suitable a holder or a node ahead is as a supplier. The members are in the order of their
/// weight.
struct SupplierRank {
  bool is_able = true;  ///< its link is not clearly slower than this node's
  bool is_near = true;
  bool is_free = true;  ///< it feeds no node ahead of this one
  /// Empty if it is free. Also empty for a fetcher or a mere holder, on which all others depend.
  std::optional<WavePlace> place{};

  auto operator<=>(const SupplierRank&) const = default;
  /// Unlike `<`, this allows for the error in the waves' times.
  [[nodiscard]] bool is_worse_than(const SupplierRank& other) const {
    const auto kind = [](const SupplierRank& rank) {
      return std::tuple(rank.is_able, rank.is_near, rank.is_free, rank.place.has_value());
    };
    return kind(*this) == kind(other) ? is_ahead(place, other.place) : kind(*this) < kind(other);
  }
};

class WavePlan {
 public:
  /// @param board  must outlive the object
  explicit WavePlan(const StatusBoard& board) : board_(board) {}

  /// Begins a new plan, to which add() gives the nodes.
  /// @param spans_zones  late nodes then stay in the relay, because a chain in the order of arrival
  /// would cross the borders at every step
  void reset(bool spans_zones);
  WaveOrder add(const NodeId& node, bool is_holder);

  /// True if this node pulls the blob from those ahead of it, and takes no part in the relay.
  [[nodiscard]] bool is_following() const { return is_following_; }
  /// The last two of the wanters that are ahead, the nearer one first.
  [[nodiscard]] const std::vector<NodeId>& predecessors() const { return predecessors_; }
  [[nodiscard]] SupplierRank rank(const NodeId& node, bool is_holder, bool is_far) const;

 private:
  /// True if that node's uplink is taken by nodes that are ahead of this one.
  [[nodiscard]] bool is_reserved(const NodeStatus& status) const;

  const StatusBoard& board_;
  bool heeds_places_ = true;
  bool is_following_ = false;
  std::vector<NodeId> predecessors_;
};

}  // namespace waggle::transfer
