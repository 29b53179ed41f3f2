// waggle status: this node and the cluster in a few lines.
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/status_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace waggle::cli {

namespace {

/// "2 (1-2: 4 members, 1-1: 1 member)"
std::string protocol_text(const nlohmann::ordered_json& protocol) {
  std::string mix;
  for (const auto& [version, members] : protocol.at("members").items()) {
    const auto count = members.get<std::uint64_t>();
    mix += fmt::format("{}{}: {} member{}", mix.empty() ? "" : ", ", version, count,
                       count == 1 ? "" : "s");
  }
  return fmt::format("{} ({})", protocol.at("cluster").get<std::uint64_t>(), mix);
}

std::string key_line(const nlohmann::ordered_json& key) {
  const auto accepted = key.value("accepted_by", std::uint64_t{0});
  const auto lacking = key.value("not_accepted_count", std::uint64_t{0});
  const std::string role = key.value("role", "");
  const char* use = role == "seals"   ? "primary"
                    : role == "opens" ? "secondary"
                                      : "not on this node";
  std::string line =
      fmt::format("{} {}, accepted by {} of {} members, primary on {}", key.value("id", ""), use,
                  accepted, accepted + lacking, key.value("sealed_with_by", std::uint64_t{0}));
  if (key.value("role", "") != "unknown") {
    line += fmt::format(", {} sessions", key.value("sessions", std::uint64_t{0}));
  }
  if (lacking == 0) return line;
  std::string names = format_strings(key.at("not_accepted_by"));
  const std::uint64_t named = key.at("not_accepted_by").size();
  if (named < lacking) names += fmt::format(" and {} more", lacking - named);
  return line + "; NOT by " + names;
}

}  // namespace

std::string node_state_text(const nlohmann::ordered_json& status) {
  if (status.value("draining", false)) return "draining";
  return status.value("ready", false) ? "ready" : "starting";
}

std::string member_counts_text(const nlohmann::ordered_json& status) {
  const auto count = [&](const char* state) {
    return status.at("members").at(state).get<std::uint64_t>();
  };
  std::string text = fmt::format("{} alive, {} suspect, {} faulty, {} left", count("alive"),
                                 count("suspect"), count("faulty"), count("left"));
  if (count("incompatible") > 0) text += fmt::format(", {} incompatible", count("incompatible"));
  return text;
}

std::string pause_text(const nlohmann::ordered_json& status) {
  if (!status.value("paused", false)) return {};
  const auto left = status.value("pause_seconds_left", nlohmann::ordered_json());
  return "no new transfers with peers " +
         (left.is_number() ? "for another " + format_seconds(left.get<double>()) + ", or " : "") +
         "until `waggle resume`";
}

std::string savings_text(const nlohmann::ordered_json& status) {
  const auto saved = status.at("bytes").at("saved").get<std::uint64_t>();
  const auto total = saved + status.at("bytes").at("upstream").get<std::uint64_t>();
  const std::string text = format_bytes(saved) + " of upstream traffic";
  if (total == 0) return text;
  const double share = static_cast<double>(saved) / static_cast<double>(total);
  const long percent = std::min(std::lround(100 * share), saved < total ? 99L : 100L);
  return fmt::format("{} ({}% of {})", text, percent, format_bytes(total));
}

namespace {

void print_status(const nlohmann::ordered_json& status) {
  const auto& cache = status.at("cache");
  const auto number = [](const auto& value) { return value.template get<std::uint64_t>(); };
  std::vector<std::vector<std::string>> rows = {
      {"node",
       fmt::format("{} ({})", status.value("name", ""), status.value("id", "").substr(0, 8))},
      {"cluster", status.value("cluster", "")},
      {"version", status.value("version", "")},
      {"state", node_state_text(status)},
      {"up", format_seconds(status.value("uptime_seconds", 0.0))},
      {"members", member_counts_text(status)},
      {"protocol", protocol_text(status.at("protocol"))},
      {"index",
       fmt::format("{} digests in {} copies, root {}", number(status.at("index").at("digests")),
                   number(status.at("index").at("facts")), status.at("index").value("root", ""))},
      {"state hash", status.value("state_hash", "")},
      {"cache", fmt::format("{} of {}, {} free on disk",
                            format_bytes(cache.value("disk_bytes", number(cache.at("bytes")))),
                            format_bytes(number(cache.at("max_bytes"))),
                            format_bytes(number(cache.at("disk_free_bytes"))))},
      {"swarms", fmt::format("{} open, {} sessions", number(status.at("swarms")),
                             number(status.at("sessions")))},
  };
  if (status.contains("quota"))
    rows.push_back(
        {"your quota", fmt::format("{} of {}", format_bytes(number(status.at("quota").at("bytes"))),
                                   format_bytes(number(status.at("quota").at("max_bytes"))))});
  if (const std::string disk = cache.value("disk_state", "healthy"); disk != "healthy")
    rows.push_back({"disk", disk + "; nothing new is cached, see `waggle doctor`"});
  for (const auto& disk : cache.value("disks", nlohmann::ordered_json::array())) {
    if (cache.at("disks").size() == 1 && disk.value("path", "") == status.value("data_dir", ""))
      break;
    rows.push_back({"disk", fmt::format("{}: {}{}, {} cached, {} free", disk.value("path", ""),
                                        disk.value("state", ""),
                                        disk.value("listed", true) ? "" : ", not in cache.disks",
                                        format_bytes(number(disk.at("bytes"))),
                                        format_bytes(number(disk.at("free_bytes"))))});
  }
  if (const std::string pause = pause_text(status); !pause.empty())
    rows.push_back({"paused", pause});
  if (status.contains("bytes")) {
    const auto bytes = [&](const char* kind) {
      return format_bytes(number(status.at("bytes").at(kind)));
    };
    rows.push_back({"sources", fmt::format("{} local, {} from peers, {} from upstream",
                                           bytes("local"), bytes("peer"), bytes("upstream"))});
    rows.push_back({"saved", savings_text(status)});
    rows.push_back({"uploaded", bytes("uploaded") + " to peers"});
  }
  const std::string zone = status.value("zone", "");
  const auto crossed = status.value("cross_zone_bytes", std::uint64_t{0});
  if (status.contains("cross_zone_bytes") && (!zone.empty() || crossed > 0)) {
    rows.push_back({"zone", fmt::format("{}, {} from other zones", zone.empty() ? "not set" : zone,
                                        format_bytes(crossed))});
  }
  if (status.value("link_slow", false)) {
    rows.push_back(
        {"link", fmt::format("{}/s, slower than other nodes: they fetch and relay instead",
                             format_bytes(number(status.at("link_rate"))))});
  }
  for (const auto& key : status.value("keys", nlohmann::ordered_json::array())) {
    rows.push_back({"key", key_line(key)});
  }
  for (const auto& clone : status.value("clones", nlohmann::ordered_json::array())) {
    rows.push_back(
        {"CLONED", fmt::format("{} at {} and at {} {}: see waggle doctor", clone.value("name", ""),
                               clone.value("address", ""), clone.value("other_address", ""),
                               clone.value("other_name", ""))});
  }
  fmt::print("{}", format_table(rows));
}

}  // namespace

int run_status(const Options& options) {
  auto status = fetch(options, "/api/v1/status");
  if (status && status->value("is_user", false)) {
    const auto mounts = api_object(call_api(options.api, "GET", "/api/v1/mounts"));
    if (mounts && mounts->contains("quota")) (*status)["quota"] = mounts->at("quota");
  }
  return show_reply(options, status, print_status);
}

int run_reload(const Options& options, bool force) {
  const auto reply = [&] {
    const Progress progress(options, "waiting for waggled at " + options.api);
    return call_api(options.api, "POST", force ? "/api/v1/reload?force=true" : "/api/v1/reload");
  }();
  const auto body = parse_ordered_json(reply ? reply->body : "");
  if (options.json && body.is_object()) print_json(body);
  if (!body.contains("reloaded")) {
    print_api_failure(options, reply);
    return exit_failed;
  }
  const auto lines = [&](const char* name) { return body.value(name, std::vector<std::string>()); };
  if (!options.json) {
    for (const std::string& line : lines("changed")) fmt::print("{}\n", printable_text(line));
    // An older daemon does not say what has changed.
    if (body.contains("changed") && lines("changed").empty() && reply->status == 200)
      fmt::print("nothing changed\n");
    for (const std::string& line : lines("warnings"))
      print_error("warning: " + printable_text(line));
  }
  for (const std::string& line : lines("not_applied"))
    print_error("not applied: " + printable_text(line));
  return reply->status == 200 ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
