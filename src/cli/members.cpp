// waggle members: who is in the cluster.
#include "cli/table.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {

int run_members(const Options& options) {
  const auto answer = fetch(options, "/api/v1/members");
  return show_reply(options, answer, [](const nlohmann::ordered_json& reply) {
    std::vector<std::vector<std::string>> rows = {
        {"NAME", "ID", "STATE", "ADDRESS", "ZONE", "VERSION", "KEYS"}};
    for (const auto& member : reply.at("members")) {
      const std::string addresses = format_strings(member.at("addresses"), ",");
      std::string state = member.value("state", "");
      if (member.value("draining", false)) state += ",draining";
      if (!member.value("compatible", true)) state += ",incompatible";
      if (member.value("self", false)) state += " (this node)";
      const std::string keys =
          format_strings(member.value("keys", nlohmann::ordered_json::array()), ",");
      rows.push_back({member.value("name", ""), member.value("id", "").substr(0, 8), state,
                      addresses, member.value("zone", ""), member.value("version", ""), keys});
    }
    fmt::print("{}", format_table(rows));
  });
}

}  // namespace waggle::cli
