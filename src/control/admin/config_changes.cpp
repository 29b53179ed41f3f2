// Values are compared through the table of keys, so a new key cannot be overlooked.
#include "control/admin/config_changes.hpp"

#include <map>

namespace waggle::node {

std::vector<ConfigChange> config_changes(const Config& before, const Config& after) {
  const auto old_values = config_values(before);
  const auto new_values = config_values(after);
  const auto entry_of = [](const std::string& key) { return key.substr(0, key.rfind('.')); };
  std::map<std::string, std::string> found;
  for (const auto& [key, value] : old_values) {
    if (!new_values.contains(key)) found[entry_of(key)] = "removed";
  }
  for (const auto& [key, value] : new_values) {
    const auto old = old_values.find(key);
    if (old == old_values.end()) {
      found[entry_of(key)] = "added";
    } else if (old->second != value) {
      const bool is_shown = key.starts_with("log.") || key.starts_with("transfer.");
      found[key] = is_shown ? "changed from " + old->second + " to " + value : "changed";
    }
  }
  std::vector<ConfigChange> changes;
  for (const auto& [key, what] : found) changes.push_back({key, what});
  return changes;
}

Config with_reloadable_values(Config running, const Config& fresh) {
  running.cluster.key_files = fresh.cluster.key_files;
  running.log.level = fresh.log.level;
  running.log.modules = fresh.log.modules;
  running.objects.buckets = fresh.objects.buckets;
  running.objects.grants = fresh.objects.grants;
  running.transfer.max_upload = fresh.transfer.max_upload;
  running.transfer.max_download = fresh.transfer.max_download;
  const std::uint64_t in_flight = running.upstream.in_flight_per_host;
  running.upstream = fresh.upstream;
  running.upstream.in_flight_per_host = in_flight;
  return running;
}

}  // namespace waggle::node
