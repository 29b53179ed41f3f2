// What the reporter knows of the Nodes: their labels, and their members' latest reports. A core.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/declared/declared_pin.hpp"

#include <chrono>

namespace waggle::node {

/// One member in a round of reports.
struct MemberPins {
  NodeId id;
  bool is_live = true;
  bool has_answered = true;
  std::optional<PinReport> report{};  ///< nullopt also if it does not follow Pins
};

class PinCensus {
 public:
  /// With `copies`, another node takes the place of one that has been away for this long.
  static constexpr Duration absence_max = std::chrono::minutes(5);
  using Nodes = std::map<std::string, k8s::Labels>;

  struct Count {
    /// For PinPlacement::rank_max: it covers the desired nodes.
    std::uint64_t rank_max = PinPlacement::all_ranks;
    bool is_fetching = false;      ///< a node is neither ready nor has a problem
    bool is_version_lost = false;  ///< a node cannot get the version any more
  };

  /// For k8s::ObjectMap. The labels of Pins are left out, because no selector has them.
  [[nodiscard]] static std::pair<std::string, k8s::Labels> read_node(const nlohmann::json& node);

  void set_nodes(Nodes nodes);
  /// @param members  all that have not left  @return whether anything has changed
  bool add_round(TimePoint now, std::vector<MemberPins> members);

  [[nodiscard]] bool has_nodes() const { return nodes_.has_value(); }
  [[nodiscard]] bool has_round() const { return has_round_; }
  [[nodiscard]] std::size_t node_count() const { return nodes_ ? nodes_->size() : 0; }
  /// True if most of the members that should be there are not, as in the smaller part of a
  /// partition.
  [[nodiscard]] bool is_minority() const { return absent_count_ > live_count_; }

  /// Fills the counts and the problems of `status`. O(nodes).
  /// @param stamp  of the version that the nodes should hold; nullopt: there is none yet
  [[nodiscard]] Count count(const DeclaredPin& pin, std::optional<std::uint64_t> stamp,
                            PinStatus& status) const;

 private:
  struct Member {
    NodeId id;
    std::optional<PinReport> report{};  ///< nullopt while it is away
    TimePoint seen_at{};
    bool is_given_up = false;  ///< after absence_max
  };

  /// @param rank_max  set for `copies`
  [[nodiscard]] std::vector<const std::string*> desired_nodes(const DeclaredPin& pin,
                                                              std::uint64_t& rank_max) const;

  std::optional<Nodes> nodes_;
  std::map<std::string, Member> members_;  ///< by the name of the Node
  bool has_round_ = false;
  std::size_t live_count_ = 0;
  std::size_t absent_count_ = 0;
};

}  // namespace waggle::node
