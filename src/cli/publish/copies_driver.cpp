// A name's versions go to the same nodes, which then take deltas.
#include "cli/publish/copies_driver.hpp"

#include "base/digest.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/terminal/terminal_driver.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace waggle::cli {

std::vector<std::string> pin_copies(const Options& options, const mirror::PublicationName& version,
                                    unsigned count) {
  constexpr std::size_t failures_max = 16;
  const auto listing = fetch(options, "/api/v1/members");
  if (!listing) return {};
  std::vector<std::string> holders;
  std::map<std::string, std::string> zone_of;
  std::map<Digest, std::string> candidates;
  for (const auto& member : listing->at("members")) {
    if (member.value("state", "") != "alive" || member.value("draining", false)) continue;
    const std::string name = member.value("name", "");
    zone_of[name] = member.value("zone", "");
    if (member.value("self", false)) {
      holders.push_back(name);
    } else {
      candidates[sha256_of(as_bytes(version.name + " " + name))] = name;
    }
  }
  for (std::size_t failures = 0;
       holders.size() < count && !candidates.empty() && failures < failures_max;) {
    std::multiset<std::string> zones;
    for (const std::string& holder : holders) zones.insert(zone_of[holder]);
    NodeCommandOptions command{.pin = true};
    while (zones.size() < count && !candidates.empty()) {
      const auto best = std::ranges::min_element(
          candidates, {}, [&](const auto& one) { return zones.count(zone_of[one.second]); });
      zones.insert(zone_of[best->second]);
      command.nodes.push_back(candidates.extract(best).mapped());
    }
    auto reply =
        post(options, command_target(Verb::warm, version.to_string(), command) + "&copy=true");
    if (reply) reply = await_nodes(options, *reply);
    if (!reply) break;
    for (const auto& node : reply->at("nodes")) {
      const std::string name = node.value("name", "");
      if (node.value("state", "") != "done") {
        ++failures;
        print_error(fmt::format("warning: no copy on {}: {}", name, node.value("problem", "")));
      } else if (std::ranges::count(holders, name) == 0) {
        holders.push_back(name);
      }
    }
  }
  if (holders.size() < count)
    print_error(fmt::format(
        "the version is published, but only {} of {} nodes have pinned it; see `waggle members`",
        holders.size(), count));
  return holders;
}

}  // namespace waggle::cli
