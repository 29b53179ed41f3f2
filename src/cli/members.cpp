// waggle members: who is in the cluster.
#include "cli/commands/members_wait_driver.hpp"
#include "cli/table.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

#include <map>

namespace waggle::cli {

int run_members(const Options& options, const MembersWait& wait) {
  if (wait.count > 0 && !wait_for_members(options, wait)) return exit_failed;
  auto answer = fetch(options, "/api/v1/members");
  // Only a node itself knows of its pause, and an older waggled cannot ask.
  const auto cluster =
      answer ? api_object(call_api(options.api, "GET", "/api/v1/cluster")) : std::nullopt;
  if (cluster) {
    std::map<std::string, bool> paused;
    for (const auto& node : cluster->at("nodes"))
      paused[node.value("id", "")] = node.value("paused", false);
    for (auto& member : answer->at("members")) member["paused"] = paused[member.value("id", "")];
  }
  return show_reply(options, answer, [](const nlohmann::ordered_json& reply) {
    std::vector<std::vector<std::string>> rows = {
        {"NAME", "ID", "STATE", "ADDRESS", "ZONE", "VERSION", "KEYS", "PATH"}};
    for (const auto& member : reply.at("members")) {
      const std::string addresses = format_strings(member.at("addresses"), ",");
      std::string state = member.value("state", "");
      if (member.value("draining", false)) state += ",draining";
      if (member.value("paused", false)) state += ",paused";
      if (!member.value("compatible", true)) state += ",incompatible";
      if (member.value("self", false)) state += " (this node)";
      const std::string keys =
          format_strings(member.value("keys", nlohmann::ordered_json::array()), ",");
      const auto in_use = member.value("path", nlohmann::ordered_json());
      std::string path = in_use.is_string() ? in_use.get<std::string>() : "";
      if (member.value("fallback_path", false)) path += " (fallback)";
      rows.push_back({member.value("name", ""), member.value("id", "").substr(0, 8), state,
                      addresses, member.value("zone", ""), member.value("version", ""), keys,
                      path});
    }
    fmt::print("{}", format_table(rows));
  });
}

}  // namespace waggle::cli
