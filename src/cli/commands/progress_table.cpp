// Rows for format_table.
#include "cli/commands/progress_table.hpp"

#include "base/user_text.hpp"
#include "cli/table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

namespace waggle::cli {
namespace {

using NodeJson = nlohmann::ordered_json;

std::uint64_t node_number(const NodeJson& node, const char* field) {
  return node.value(field, std::uint64_t{0});
}

bool is_node_done(const NodeJson& node) { return node.value("state", "") == "done"; }

/// Name, state, bytes and rate.
std::vector<std::string> node_cells(const NodeJson& node) {
  std::string state = node.value("state", "");
  std::ranges::replace(state, '_', ' ');
  const std::uint64_t size = node_number(node, "size");
  const std::uint64_t rate = node_number(node, "bytes_per_second");
  std::string bytes = format_bytes(size);
  if (!is_node_done(node))
    bytes = size == 0 ? "-" : format_bytes(node_number(node, "have_bytes")) + " of " + bytes;
  return {node.value("name", ""), state, bytes, rate == 0 ? "-" : format_bytes(rate) + "/s"};
}

std::string done_count_text(const NodeJson& nodes) {
  return fmt::format("{} of {} nodes done", std::count_if(nodes.begin(), nodes.end(), is_node_done),
                     nodes.size());
}

}  // namespace

std::string format_progress(const NodeJson& nodes, std::size_t rows_max) {
  std::vector<NodeJson> shown(nodes.begin(), nodes.end());
  if (shown.size() > rows_max) {
    std::ranges::sort(shown, {}, [](const NodeJson& node) {
      const bool is_fine = node.value("problem", "").empty();
      return std::tuple(is_node_done(node), is_fine, node_number(node, "have_bytes"),
                        node.value("name", ""));
    });
    shown.resize(rows_max);
  }
  std::vector<std::vector<std::string>> rows{{"NODE", "STATE", "SIZE", "RATE", "LEFT"}};
  for (const NodeJson& node : shown) {
    const NodeJson left = node.value("seconds_left", NodeJson());
    rows.push_back(node_cells(node));
    rows.back().push_back(left.is_number() ? format_seconds(left.get<double>()) : "-");
  }
  if (shown.size() == nodes.size()) return format_table(rows);
  return format_table(rows) +
         fmt::format("and {} more; {}\n", nodes.size() - shown.size(), done_count_text(nodes));
}

std::string format_outcome(const NodeJson& nodes) {
  constexpr std::size_t commit_digits_shown = 12;
  std::vector<std::vector<std::string>> rows{{"NODE", "STATE", "SIZE", "RATE", "NOTE"}};
  for (const NodeJson& node : nodes) {
    std::string note = node.value("problem", "");
    if (note.empty()) note = node.value("warning", "");
    if (note.empty() && node.contains("commit"))
      note = "commit " + node.value("commit", "").substr(0, commit_digits_shown);
    rows.push_back(node_cells(node));
    rows.back().push_back(std::move(note));
  }
  return format_table(rows) + done_count_text(nodes) + "\n";
}

}  // namespace waggle::cli
