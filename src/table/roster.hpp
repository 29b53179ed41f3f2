// The members that take part in the object table: who is live, who has been gone for long, who does
// not answer, and which of them get a new object.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"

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
    std::vector<NodeId> departed;
    bool is_any = false;  ///< also of a zone, or of who is draining
  };
  /// @param members  the live ones, ascending by id, with this node
  Change update(std::vector<Member> members);
  /// The member missed a deadline. It is avoided until it is heard from, or for some time.
  void note_silent(const NodeId& node);
  /// True if the member had been silent.
  bool note_heard(const NodeId& node) { return silent_until_.erase(node) > 0; }

  [[nodiscard]] std::size_t size() const { return members_.size(); }
  /// The live ones, with this node.
  [[nodiscard]] const std::vector<Member>& members() const { return members_; }
  [[nodiscard]] bool is_large() const;
  [[nodiscard]] bool is_live(const NodeId& node) const { return find(node) != nullptr; }
  /// True if the node has not been live for `objects.repair_after`.
  [[nodiscard]] bool is_lost(const NodeId& node) const;
  [[nodiscard]] bool is_silent(const NodeId& node) const;
  /// The members that this node pushes to and compares with: all others, or in a large cluster
  /// those at distances 1, 4, 16, ... in the order of ids.
  [[nodiscard]] const std::vector<NodeId>& neighbours() const { return neighbours_; }
  [[nodiscard]] const Member* find(const NodeId& node) const;
  /// True if the node is live and not draining.
  [[nodiscard]] bool is_staying(const NodeId& node) const;
  /// How many members are, and in how many zones.
  [[nodiscard]] std::size_t staying_count() const { return staying_count_; }
  [[nodiscard]] std::size_t zone_count() const { return zone_count_; }
  /// In how many zones these live members are.
  [[nodiscard]] std::size_t zones_of(std::span<const NodeId> nodes) const;
  /// The member that looks after a name. Nodes with the same members choose the same one.
  [[nodiscard]] NodeId arbiter(std::uint64_t name_hash) const;
  [[nodiscard]] bool is_arbiter(std::uint64_t name_hash) const {
    return arbiter(name_hash) == context_.self();
  }

  /// The members that may get a new copy, best first: this node, then others by rendezvous hashing.
  [[nodiscard]] std::vector<NodeId> candidates(std::string_view placement) const;
  /// The same, of the staying members in zones that none of `used` is in.
  [[nodiscard]] std::vector<NodeId> candidates_elsewhere(std::string_view placement,
                                                         std::span<const NodeId> used) const;
  /// Removes and returns the best live candidate, preferring one that answers, then one in a zone
  /// that `chosen` uses least.
  [[nodiscard]] std::optional<NodeId> take_best(std::vector<NodeId>& candidates,
                                                std::span<const NodeId> chosen) const;

 private:
  const Context& context_;
  TimePoint started_;
  std::vector<Member> members_;
  std::vector<NodeId> neighbours_;
  std::vector<NodeId> pool_;  ///< other members that get copies from this node
  std::size_t staying_count_ = 1;
  std::size_t zone_count_ = 1;
  std::map<NodeId, TimePoint> departed_;
  std::map<NodeId, TimePoint> silent_until_;
};

}  // namespace waggle::objects
