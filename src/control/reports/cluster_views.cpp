// The fields: api/openapi.yaml.
#include "control/reports/cluster_views.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <tuple>

namespace waggle::node {
namespace {

using ViewJson = nlohmann::ordered_json;

ViewJson unanswered_view(const ClusterAnswers& answers) {
  ViewJson nodes = ViewJson::array();
  for (const ClusterAnswers::Node& node : answers.nodes) {
    if (!node.report) nodes.push_back({{"name", node.name}, {"problem", node.problem}});
  }
  return nodes;
}

ViewJson usage_view(const NodeReport& report) {
  const ops::Traffic& traffic = report.traffic;
  return {{"cache",
           {{"disk_bytes", report.cache_bytes},
            {"max_bytes", report.cache_max_bytes},
            {"disk_free_bytes", report.disk_free_bytes}}},
          {"bytes",
           {{"local", traffic.received.local},
            {"peer", traffic.received.peer},
            {"upstream", traffic.received.upstream},
            {"uploaded", traffic.uploaded},
            {"saved", traffic.saved()}}}};
}

/// One snapshot on all nodes.
struct JoinedRow {
  NameRow row;
  std::set<std::string> holders;
  std::set<std::string> partial_holders;
  std::set<std::string> mounted_on{};

  void add(const std::string& node, const NameRow& other) {
    row.bytes = std::max(row.bytes, other.bytes);
    row.have_bytes = std::max(row.have_bytes, other.have_bytes);
    row.is_complete = row.is_complete || other.is_complete;
    row.is_pinned = row.is_pinned || other.is_pinned;
    row.is_mounted = row.is_mounted || other.is_mounted;
    if (other.is_mounted) mounted_on.insert(node);
    (other.is_complete || other.is_loose ? holders : partial_holders).insert(node);
  }
};
using JoinedRows = std::map<std::tuple<std::string, std::string, std::string>, JoinedRow>;

/// A node that has answered is a holder by the index only if it has such files: the index lags.
void add_indexed_holders(const ClusterAnswers& answers, const NameRow& row, JoinedRow& joined) {
  for (const NodeId& id : row.holders) {
    const auto name = answers.names.find(id);
    const auto node = std::ranges::find(answers.nodes, id, &ClusterAnswers::Node::id);
    const auto has_files = [&row](const NameRow& other) {
      return other.is_loose && row.name.starts_with(other.name);
    };
    const bool denies = node != answers.nodes.end() && node->report &&
                        std::ranges::none_of(node->report->rows, has_files);
    if (name != answers.names.end() && !denies) joined.holders.insert(name->second);
  }
}

/// Files that clients have fetched get a row only if no snapshot has their name.
void add_loose_row(JoinedRows& rows, const std::string& node, const NameRow& row) {
  bool has_snapshot = false;
  for (auto other = rows.lower_bound({row.name, "", ""});
       other != rows.end() && other->second.row.name == row.name; ++other) {
    if (other->second.row.is_loose) continue;
    has_snapshot = true;
    other->second.partial_holders.insert(node);
  }
  if (!has_snapshot)
    rows.try_emplace({row.name, "", ""}, JoinedRow{row, {}, {}}).first->second.add(node, row);
}

}  // namespace

ViewJson cluster_view(const ClusterAnswers& answers) {
  NodeReport sum;
  ViewJson nodes = ViewJson::array();
  for (const ClusterAnswers::Node& node : answers.nodes) {
    if (!node.report) continue;
    const NodeReport& report = *node.report;
    nodes.push_back({{"name", node.name},
                     {"id", node.id.to_string()},
                     {"zone", node.zone},
                     {"version", report.version},
                     {"paused", report.is_paused}});
    nodes.back().update(usage_view(report));
    sum.cache_bytes += report.cache_bytes;
    sum.cache_max_bytes += report.cache_max_bytes;
    sum.disk_free_bytes += report.disk_free_bytes;
    sum.traffic.received.local += report.traffic.received.local;
    sum.traffic.received.peer += report.traffic.received.peer;
    sum.traffic.received.upstream += report.traffic.received.upstream;
    sum.traffic.uploaded += report.traffic.uploaded;
    sum.traffic.unsaved += report.traffic.unsaved;
  }
  return {{"totals", usage_view(sum)}, {"nodes", nodes}, {"unanswered", unanswered_view(answers)}};
}

ViewJson names_view(const ClusterAnswers& answers,
                    const std::function<bool(const NameRow&)>& is_shown,
                    const std::vector<NameRow>& without_holders) {
  JoinedRows rows;
  std::vector<std::pair<const std::string*, const NameRow*>> loose;
  for (const ClusterAnswers::Node& node : answers.nodes) {
    if (!node.report) continue;
    for (const NameRow& row : node.report->rows) {
      if (!is_shown(row)) continue;
      if (row.is_loose) {
        loose.emplace_back(&node.name, &row);
        continue;
      }
      JoinedRow& joined =
          rows.try_emplace({row.name, row.version, row.selection}, JoinedRow{row, {}, {}})
              .first->second;
      joined.add(node.name, row);
      add_indexed_holders(answers, row, joined);
    }
  }
  for (const auto& [node, row] : loose) add_loose_row(rows, *node, *row);
  for (const NameRow& row : without_holders) {
    if (is_shown(row)) rows.try_emplace({row.name, row.version, ""}, JoinedRow{row, {}, {}});
  }
  ViewJson content = ViewJson::array();
  for (auto& [key, joined] : rows) {
    const NameRow& row = joined.row;
    for (const std::string& holder : joined.holders) joined.partial_holders.erase(holder);
    content.push_back({{"name", row.name},
                       {"version", row.version},
                       {"selection", row.selection},
                       {"bytes", row.bytes},
                       {"have_bytes", row.have_bytes},
                       {"complete", row.is_complete},
                       {"pinned", row.is_pinned},
                       {"mounted", row.is_mounted},
                       {"mounted_on", joined.mounted_on},
                       {"snapshot", !row.is_loose},
                       {"holders", joined.holders},
                       {"partial_holders", joined.partial_holders}});
  }
  return {{"content", content}, {"unanswered", unanswered_view(answers)}};
}

}  // namespace waggle::node
