// The members that take part in the object table: who is live, who has been gone for long, who does
// not answer, and which of them get a new object.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "objects/context.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::objects {

struct Member {
  NodeId id;
  std::string zone;
  bool is_draining = false;
  bool operator==(const Member&) const = default;
};

class Roster {
 public:
  explicit Roster(const Context& context);

  struct Change {
    std::vector<NodeId> joined;
    bool has_departure = false;
  };
  /// @param members  the live ones, ascending by id, with this node
  Change update(std::vector<Member> members);
  /// The member missed a deadline. It is avoided until it is heard from, or for some time.
  void note_silent(const NodeId& node);
  /// True if the member had been silent.
  bool note_heard(const NodeId& node) { return silent_until_.erase(node) > 0; }

  [[nodiscard]] std::size_t size() const { return members_.size(); }
  [[nodiscard]] bool is_large() const;
  [[nodiscard]] bool is_live(const NodeId& node) const { return find(node) != nullptr; }
  /// True if the node has not been live for `objects.repair_after`.
  [[nodiscard]] bool is_lost(const NodeId& node) const;
  [[nodiscard]] bool is_silent(const NodeId& node) const;
  /// The members that this node pushes to and compares with: all others, or in a large cluster
  /// those at distances 1, 4, 16, ... in the order of ids.
  [[nodiscard]] const std::vector<NodeId>& neighbours() const { return neighbours_; }

  /// The members that may get a new copy, best first: this node, then others by rendezvous hashing.
  [[nodiscard]] std::vector<NodeId> candidates(std::string_view placement) const;
  /// Removes and returns the best live candidate, preferring one that answers, then one in a zone
  /// that `chosen` uses least.
  [[nodiscard]] std::optional<NodeId> take_best(std::vector<NodeId>& candidates,
                                                std::span<const NodeId> chosen) const;

 private:
  [[nodiscard]] const Member* find(const NodeId& node) const;

  const Context& context_;
  TimePoint started_;
  std::vector<Member> members_;
  std::vector<NodeId> neighbours_;
  std::vector<NodeId> pool_;  ///< other members that get copies from this node
  std::map<NodeId, TimePoint> departed_;
  std::map<NodeId, TimePoint> silent_until_;
};

}  // namespace waggle::objects
