// Joins the reports of several nodes into the JSON of /api/v1/cluster and /api/v1/names. No I/O.
#pragma once

#include "control/reports/node_report.hpp"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace waggle::node {

struct ClusterAnswers {
  struct Node {
    NodeId id;
    std::string name;
    std::string zone;
    std::optional<NodeReport> report;
    std::string problem{};  ///< why there is no report
  };
  std::vector<Node> nodes;  ///< the selected ones, by name
  /// The members that may appear among a row's holders.
  std::map<NodeId, std::string> names;
};

/// Totals, and one row for each node.
[[nodiscard]] nlohmann::ordered_json cluster_view(const ClusterAnswers& answers);
/// One row for each snapshot that `is_shown` accepts.
[[nodiscard]] nlohmann::ordered_json names_view(const ClusterAnswers& answers,
                                                const std::function<bool(const NameRow&)>& is_shown,
                                                const std::vector<NameRow>& without_holders = {});

}  // namespace waggle::node
