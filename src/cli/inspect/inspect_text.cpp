// Rows for format_table.
#include "cli/inspect/inspect_text.hpp"

#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace waggle::cli {
namespace {

using InspectJson = nlohmann::ordered_json;
using InspectRows = std::vector<std::vector<std::string>>;

constexpr std::size_t explained_holders_shown = 8;
constexpr std::size_t explained_parts_shown = 20;
constexpr std::size_t short_digest_size = 19;

std::string bytes_or_unknown(const InspectJson& value) {
  return value.is_number() ? format_bytes(value.get<std::uint64_t>()) : "unknown";
}

std::string state_words(const InspectJson& node) {
  std::string state = node.value("state", "");
  std::ranges::replace(state, '_', ' ');
  return state;
}

std::string holders_text(const InspectJson& explanation) {
  std::string text;
  std::size_t shown = 0;
  for (const InspectJson& holder : explanation.at("holders")) {
    if (shown == explained_holders_shown) break;
    const bool has_all = holder.at("bytes") == explanation.at("size");
    text += fmt::format("{}{} ({}{})", shown++ == 0 ? "" : ", ", holder.value("name", ""),
                        holder.value("self", false) ? "this node, " : "",
                        has_all ? "all" : bytes_or_unknown(holder.at("bytes")));
  }
  const auto count = explanation.at("holder_count").get<std::size_t>();
  if (count > shown) text += fmt::format(" and {} more", count - shown);
  return count == 0 ? "no node" : text;
}

/// If there are many parts, those that are furthest away are shown.
std::string parts_text(const InspectJson& explanation) {
  std::vector<InspectJson> parts(explanation.at("parts").begin(), explanation.at("parts").end());
  if (parts.size() < 2) return {};
  if (parts.size() > explained_parts_shown) {
    std::vector<InspectJson> furthest;
    for (const char* location : {"nowhere", "peers", "here"}) {
      for (const InspectJson& part : parts) {
        if (part.at("location") == location && furthest.size() < explained_parts_shown)
          furthest.push_back(part);
      }
    }
    parts = std::move(furthest);
  }
  InspectRows rows{{"PART", "DIGEST", "SIZE", "WHERE", "HOLDERS"}};
  for (const InspectJson& part : parts) {
    const InspectJson& digest = part.at("digest");
    std::string where = part.value("location", "");
    if (where != "here" && part.at("have_bytes") != 0)
      where += ", " + bytes_or_unknown(part.at("have_bytes")) + " here";
    rows.push_back({part.value("name", ""),
                    digest.is_null() ? "-" : digest.get<std::string>().substr(0, short_digest_size),
                    bytes_or_unknown(part.at("size")), where, dump_json(part.at("holder_count"))});
  }
  const std::size_t more = explanation.at("part_count").get<std::size_t>() - parts.size();
  return "\n" + format_table(rows) + (more == 0 ? "" : fmt::format("and {} more parts\n", more));
}

}  // namespace

std::string format_explanation(const InspectJson& explanation, double now) {
  InspectRows rows{{explanation.value("kind", ""), explanation.value("what", "")}};
  if (explanation.at("version").is_string())
    rows.push_back({"version", explanation.value("version", "")});
  std::string size = bytes_or_unknown(explanation.at("size"));
  const InspectJson& bytes = explanation.at("bytes");
  if (bytes.at("here") != 0 || bytes.at("peers") != 0 || bytes.at("nowhere") != 0) {
    size += fmt::format(": {} here, {} only at peers, {} not in the cluster",
                        bytes_or_unknown(bytes.at("here")), bytes_or_unknown(bytes.at("peers")),
                        bytes_or_unknown(bytes.at("nowhere")));
  }
  rows.push_back({"size", size});
  rows.push_back({"held by", holders_text(explanation)});
  if (const InspectJson bypassed = explanation.value("bypassed", InspectJson());
      bypassed.is_object())
    rows.push_back({"bypassed", bypassed.value("message", "")});
  rows.push_back({"now", explanation.at("request").value("message", "")});
  std::size_t number = 0;
  for (const InspectJson& step : explanation.value("plan", InspectJson::array())) {
    ++number;
    rows.push_back(
        {number == 1 ? "plan" : "", std::to_string(number) + ". " + step.value("message", "")});
  }
  if (const InspectJson& problem = explanation.at("last_problem"); problem.is_object()) {
    rows.push_back({problem.at("type") == "fallback" ? "last fallback" : "last failure",
                    format_seconds(std::max(0.0, now - problem.value("time", now))) +
                        " ago: " + problem.value("message", "")});
  } else {
    rows.push_back({"last failure", "none recorded on this node"});
  }
  for (const InspectJson& note : explanation.at("notes"))
    rows.push_back({"note", note.get<std::string>()});
  return format_table(rows) + parts_text(explanation);
}

std::string format_pause_outcome(const InspectJson& nodes, const std::string& done_word) {
  InspectRows rows{{"NODE", "STATE", "NOTE"}};
  std::size_t done_count = 0;
  for (const InspectJson& node : nodes) {
    const bool is_done = node.at("state") == "done";
    if (is_done) ++done_count;
    rows.push_back({node.value("name", ""), is_done ? done_word : state_words(node),
                    node.value("problem", "")});
  }
  return format_table(rows) +
         fmt::format("{} of {} nodes {}\n", done_count, nodes.size(), done_word);
}

namespace {

/// Empty if the daemon is too old to tell.
std::string limit_note(const InspectJson& run, const InspectJson& node) {
  const InspectJson limit = node.value("limit", InspectJson());
  if (limit == "disk") {
    return fmt::format("limited by this node's disk, which writes {:.0f} MB/s",
                       run.value("disk_bytes_per_second", 0.0) / 1e6);
  }
  if (limit == "max_upload") return "limited by transfer.max_upload";
  if (limit == "processors")
    return "limited by the processors of either node, or the receiver's transfer.max_download";
  if (limit == "unknown") return "too short to tell the limit; use a larger --size";
  if (!limit.is_string()) return {};
  const int count = node.value("connections", 1);
  if (limit == "link")
    return fmt::format("limited by the link ({} connection{})", count, count == 1 ? "" : "s");
  if (count == 1)
    return "limited by one connection or the link; more need transfer.connections_per_peer above 1 "
           "and a current version on both nodes";
  return fmt::format("limited by each of {} connections; raise transfer.connections_per_peer",
                     count);
}

}  // namespace

std::string format_net_bench(const InspectJson& run) {
  InspectRows rows{{"NODE", "ZONE", "MB/s", "Gbit/s", "RTT", "NOTE"}};
  for (const InspectJson& node : run.at("nodes")) {
    const bool is_done = node.at("state") == "done";
    const double rate = node.value("bytes_per_second", 0.0);
    const InspectJson& round_trip = node.at("round_trip_seconds");
    const std::string zone = node.value("zone", "");
    const std::string problem = node.value("problem", "");
    rows.push_back(
        {node.value("name", ""), zone.empty() ? "-" : zone,
         is_done ? fmt::format("{:.1f}", rate / 1e6) : "-",
         is_done ? fmt::format("{:.2f}", rate * 8 / 1e9) : "-",
         round_trip.is_number() ? fmt::format("{:.2f} ms", round_trip.get<double>() * 1e3) : "-",
         is_done ? limit_note(run, node) : (problem.empty() ? "not measured" : problem)});
  }
  return format_table(rows);
}

}  // namespace waggle::cli
