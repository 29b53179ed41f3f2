// Reads, checks and applies a new configuration.
#include "node/admin/reload_driver.hpp"

#include "node/admin/key_views.hpp"
#include "node/config/loader_driver.hpp"
#include "node/config/settings_driver.hpp"
#include "node/error.hpp"
#include "node/network/peer_network_driver.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>
#include <vector>

namespace waggle::node {

// Everything that can fail comes before the first change.
ops::ReloadResult Reloader::reload(bool force) {
  using Outcome = ops::ReloadResult::Outcome;
  const ConfigResult fresh = loader_();
  if (!fresh.errors.empty()) return {Outcome::invalid, fresh.errors.front().to_string(), {}};
  mirror::UpstreamConfig upstream;
  KeyRing keys;
  try {
    upstream = upstream_settings(fresh);
    keys = cluster_keys(fresh);
  } catch (const StartError& error) {
    return {Outcome::invalid, error.what(), {}};
  }
  ops::ReloadResult result =
      judge_key_change(network_.key_names(), names_of(keys), gossip_.members(), force);
  if (result.outcome != Outcome::done) return result;
  for (const std::string& warning : result.warnings) logger(LogModule::config).warn("{}", warning);
  log_warnings(fresh);
  const std::vector<ConfigNote> known = last_.all_warnings();
  for (const ConfigNote& note : fresh.all_warnings()) {
    const auto is_same = [&](const ConfigNote& old) {
      return old.key == note.key && old.message == note.message;
    };
    if (std::ranges::none_of(known, is_same)) result.warnings.push_back(note.to_string());
  }

  upstream_.reconfigure(std::move(upstream));
  network_.set_keys(keys);
  set_log_levels(fresh.config.log.level, fresh.config.log.modules);
  network_.links().set_rates(fresh.config);
  last_ = fresh;
  logger(LogModule::config)
      .info(
          "reloaded log levels, transfer rates, upstream registries and cluster keys; other "
          "settings need a restart");
  return result;
}

}  // namespace waggle::node
