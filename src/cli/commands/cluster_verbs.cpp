// waggled asks the other nodes; these verbs only print its answer.
#include "cli/commands/cluster_verbs.hpp"

#include "base/user_text.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/status_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "naming/content_name.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace waggle::cli {
namespace {

using ViewJson = nlohmann::ordered_json;

constexpr std::size_t holders_shown_max = 4;

std::string bytes_in(const ViewJson& object, const char* name) {
  return format_bytes(object.value(name, std::uint64_t{0}));
}

void print_unanswered(const ViewJson& reply) {
  std::map<std::string, std::vector<std::string>> names;  // by problem
  for (const ViewJson& node : reply.at("unanswered"))
    names[node.value("problem", "")].push_back(node.value("name", ""));
  for (const auto& [problem, nodes] : names)
    print_error(fmt::format("not included: {} ({})", comma_list(nodes), problem));
}

std::vector<std::string> usage_cells(std::string name, std::string state, const ViewJson& usage) {
  const ViewJson& cache = usage.at("cache");
  const ViewJson& bytes = usage.at("bytes");
  return {std::move(name),
          std::move(state),
          bytes_in(cache, "disk_bytes") + " of " + bytes_in(cache, "max_bytes"),
          bytes_in(cache, "disk_free_bytes"),
          bytes_in(bytes, "upstream"),
          bytes_in(bytes, "saved"),
          bytes_in(bytes, "uploaded")};
}

void print_cluster(const ViewJson& reply) {
  std::vector<std::vector<std::string>> rows = {
      {"NODE", "STATE", "CACHE", "DISK FREE", "UPSTREAM", "SAVED", "UPLOADED"}};
  for (const ViewJson& node : reply.at("nodes"))
    rows.push_back(
        usage_cells(node.value("name", ""), node.value("paused", false) ? "paused" : "up", node));
  rows.push_back(
      usage_cells("total", fmt::format("{} nodes", reply.at("nodes").size()), reply.at("totals")));
  fmt::print("{}saved {}, since each node started\n", format_table(rows),
             savings_text(reply.at("totals")));
  print_unanswered(reply);
}

std::string content_state_text(const ViewJson& row) {
  std::string state = row.value("snapshot", true) ? "complete" : "files";
  const auto bytes = row.value("bytes", 0.0);
  const double have = row.value("have_bytes", 0.0);
  const std::string share =
      fmt::format("{} %", bytes > 0 ? static_cast<int>(100 * have / bytes) : 0);
  if (row.value("snapshot", true) && !row.value("complete", false)) state = share;
  if (!row.value("snapshot", true) && have < bytes) state += ", " + share;
  return state + (row.value("pinned", false) ? ", pinned" : "") +
         (row.value("mounted", false) ? ", mounted" : "") +
         (row.value("newest", false) ? ", newest" : "");
}

void print_names(const ViewJson& reply) {
  std::vector<std::vector<std::string>> rows = {{"NAME", "VERSION", "SIZE", "STATE", "HOLDERS"}};
  const auto is_version = [](const ViewJson& row) { return row.contains("published_ms"); };
  const bool has_versions = std::ranges::any_of(reply.at("content"), is_version);
  if (has_versions) rows.back().insert(rows.back().end(), {"PUBLISHED", "OWNER", "ACCESS"});
  for (const ViewJson& row : reply.at("content")) {
    const std::string selection = row.value("selection", "");
    const auto holders = row.at("holders").get<std::vector<std::string>>();
    const std::size_t partial = row.at("partial_holders").size();
    rows.push_back({row.value("name", "") + (selection.empty() ? "" : " " + selection),
                    short_version(row.value("version", "")), bytes_in(row, "bytes"),
                    content_state_text(row),
                    (holders.empty() ? "-" : comma_list(holders, holders_shown_max)) +
                        (partial > 0 ? fmt::format(" ({} in part)", partial) : "")});
    if (!is_version(row)) continue;
    const auto seconds =
        static_cast<std::time_t>(row.value("published_ms", std::uint64_t{0}) / 1000);
    rows.back().insert(rows.back().end(),
                       {fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(seconds)),
                        user_in(row, "owner"), row.value("public", false) ? "public" : "private"});
  }
  fmt::print("{}", format_table(rows));
  print_unanswered(reply);
}

/// False for files that clients have fetched, and for a selection or a directory of the content.
bool lists_all_of(const ViewJson& row, const std::string& name) {
  if (!row.value("snapshot", true) || !row.value("selection", "").empty()) return false;
  const std::string listed = row.value("name", "");
  if (listed.starts_with("s3://")) return (name + "/").starts_with(listed);
  const mirror::ContentName wanted = mirror::read_content_name(name);
  const mirror::ContentName other = mirror::read_content_name(listed);
  const auto* model = std::get_if<mirror::ModelReference>(&wanted);
  const auto* listed_model = std::get_if<mirror::ModelReference>(&other);
  return model == nullptr || listed_model == nullptr || model->path == listed_model->path;
}

}  // namespace

int run_cluster_status(const Options& options, const NodeCommandOptions& selection) {
  return show_reply(options, fetch(options, "/api/v1/cluster?" + selector_parameters(selection)),
                    print_cluster);
}

int run_ls_names(const Options& options, const NodeCommandOptions& selection) {
  if (is_bad_publication(selection.what)) return exit_usage;
  NodeCommandOptions asked = selection;
  asked.all = asked.all || (asked.nodes.empty() && mirror::PublicationName::is_meant(asked.what));
  const std::string name = asked.what.empty() ? "" : shown_subject(asked.what);
  return show_reply(options,
                    fetch(options, names_target(name, asked) + (asked.all ? "&history=true" : "")),
                    print_names);
}

bool is_listed_name(const Options& options, const std::string& typed) {
  const std::string target = names_target(shown_subject(typed), {.all = true});
  const auto reply = api_object(call_api(options.api, "GET", target));
  const ViewJson rows = reply ? reply->value("content", ViewJson::array()) : ViewJson::array();
  return std::any_of(rows.begin(), rows.end(),
                     [](const ViewJson& row) { return row.value("snapshot", false); });
}

int run_who_has_name(const Options& options, const std::string& typed) {
  const std::string name = shown_subject(typed);
  auto reply = fetch(options, names_target(name, {.all = true}));
  if (!reply) return exit_failed;
  const ViewJson rows = reply->at("content");
  std::set<std::string> holders;
  std::set<std::string> partial;
  for (const ViewJson& row : rows) {
    (lists_all_of(row, name) ? holders : partial)
        .merge(row.at("holders").get<std::set<std::string>>());
    partial.merge(row.at("partial_holders").get<std::set<std::string>>());
  }
  for (const std::string& holder : holders) partial.erase(holder);
  if (options.json) {
    reply->update({{"name", name}, {"holders", holders}, {"partial_holders", partial}});
    print_json(*reply);
  } else if (rows.size() > 1) {
    print_names(*reply);
  } else {
    for (const std::string& holder : holders) fmt::print("{}\n", holder);
    if (!partial.empty()) print_error("parts of it are on " + format_strings(ViewJson(partial)));
    print_unanswered(*reply);
  }
  if (rows.empty()) {
    print_error(fmt::format("no node has {}; `waggle ls --names --all` lists the names", name));
  } else if (holders.empty()) {
    print_error(
        fmt::format("no node is known to have all of {}; `waggle warm` completes it", name));
  }
  return holders.empty() ? exit_failed : exit_ok;
}

}  // namespace waggle::cli
