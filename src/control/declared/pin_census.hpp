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
  bool is_draining = false;
};

class PinCensus {
 public:
  /// A node's last report counts for this long, so a rollout changes no status.
  static constexpr Duration restart_time_max = std::chrono::seconds(30);
  /// With `copies`, another node takes the place of one that has been away or draining for this
  /// long.
  static constexpr Duration absence_max = std::chrono::minutes(5);
  using Nodes = std::map<std::string, k8s::Labels>;

  struct Count {
    PinPlacement::Holders holders{};
    bool is_fetching = false;      ///< a node is neither ready nor has a problem
    bool is_version_lost = false;  ///< a node cannot get the version any more
  };

  /// For k8s::ObjectMap. The labels of Pins are left out, because no selector has them.
  [[nodiscard]] static std::pair<std::string, k8s::Labels> read_node(const nlohmann::json& node);

  void set_nodes(Nodes nodes);
  /// @param members  all that have not left  @return whether anything has changed
  bool add_round(TimePoint now, std::vector<MemberPins> members);

  [[nodiscard]] bool has_nodes() const { return nodes_.has_value(); }
  [[nodiscard]] bool has_round() const { return first_round_at_.has_value(); }
  /// False while a node that has not been seen yet may only be restarting.
  [[nodiscard]] bool is_settled() const { return is_settled_; }
  [[nodiscard]] std::size_t node_count() const { return nodes_ ? nodes_->size() : 0; }
  /// True if most of the members that should be there are not, as in the smaller part of a
  /// partition.
  [[nodiscard]] bool is_minority() const { return absent_count_ > live_count_; }

  /// Fills the counts and the problems of `status`. O(nodes).
  /// @param record  of the version that the nodes should hold; null: there is none yet
  [[nodiscard]] Count count(const DeclaredPin& pin, const PinRecord* record,
                            PinStatus& status) const;

 private:
  struct Member {
    NodeId id;
    std::optional<PinReport> report{};  ///< nullopt: it is away
    std::optional<TimePoint> missing_since{};
    std::optional<TimePoint> leaving_since{};  ///< missing or draining
    bool is_given_up = false;                  ///< after absence_max
  };
  /// A selected Node, for one Pin.
  struct Candidate {
    const std::string* node = nullptr;
    bool is_present = false;
    bool is_leaving = false;
    bool is_given_up = false;
    PinReport::Row row{};
    std::uint64_t rank = 0;
  };

  [[nodiscard]] Candidate candidate_of(const std::string& node, std::uint64_t stamp) const;
  /// Leaves in `nodes` those that count for a Pin with `copies`. @return its new holders
  [[nodiscard]] static std::set<std::uint64_t> choose(std::uint64_t copies, const PinRecord& record,
                                                      std::vector<Candidate>& nodes);

  std::optional<Nodes> nodes_;
  std::map<std::string, Member> members_;  ///< by the name of the Node
  std::optional<TimePoint> first_round_at_;
  bool is_settled_ = false;
  bool are_unseen_given_up_ = false;
  std::size_t live_count_ = 0;
  std::size_t absent_count_ = 0;
};

}  // namespace waggle::node
