// Reads, checks and applies a new configuration.
#include "control/admin/reload_driver.hpp"

#include "control/admin/config_changes.hpp"
#include "control/admin/key_views.hpp"
#include "node/content_path_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/settings/loader_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

using ReloadOutcome = ops::ReloadResult::Outcome;

/// A start would turn a listener with a broken certificate off; a running one keeps its last pair.
void keep_running_listener(ConfigResult& fresh, TlsListener& listener, const TlsListener& running) {
  if (!running.uses_tls() || listener.tls_cert != running.tls_cert ||
      listener.tls_key != running.tls_key)
    return;
  const auto is_about_pair = [&](const ConfigNote& note) {
    return note.key.starts_with(listener.key("tls_"));
  };
  if (listener.bind.empty() && std::erase_if(fresh.warnings, is_about_pair) > 0)
    listener.bind = running.bind;
}

void report_new_warnings(const ConfigResult& last, const ConfigResult& fresh,
                         ops::ReloadResult& result) {
  const std::vector<ConfigNote> known = last.all_warnings();
  for (const ConfigNote& note : fresh.all_warnings()) {
    const auto is_same = [&](const ConfigNote& old) {
      return old.key == note.key && old.message == note.message;
    };
    std::string text = note.to_string();
    if (std::ranges::none_of(known, is_same) && std::ranges::count(result.not_applied, text) == 0)
      result.warnings.push_back(std::move(text));
  }
}

}  // namespace

Reloader::Reloader(ConfigLoader loader, ConfigResult running, const gossip::Gossip& gossip,
                   PeerNetwork& network, ContentPath& content)
    : loader_(std::move(loader)),
      last_(std::move(running)),
      in_effect_(last_.config),
      has_default_name_(in_effect_.node.name == host_name()),
      files_at_start_(inspect_secret_files(in_effect_)),
      files_(files_at_start_),
      gossip_(gossip),
      network_(network),
      content_(content) {}

ops::ReloadResult Reloader::reload(bool force) {
  content_.server().reread_certificate();
  content_.hub().reread_files();
  content_.objects().reread_files();
  ops::ReloadResult result = apply(loader_(), force);
  const Logger log = logger(LogModule::config);
  if (result.outcome != ReloadOutcome::done) {
    log.error("reload failed: {}; the running configuration stays", result.problem);
    return result;
  }
  for (const std::string& change : result.changed) log.info("reloaded {}", change);
  for (const std::string& problem : result.not_applied) log.error("not applied: {}", problem);
  if (result.changed.empty()) log.info("reloaded; nothing changed");
  return result;
}

// Everything that can fail comes before the first change.
ops::ReloadResult Reloader::apply(ConfigResult fresh, bool force) {
  if (!fresh.errors.empty()) return {ReloadOutcome::invalid, fresh.errors.front().to_string(), {}};
  if (fresh.config.node.name.empty() && has_default_name_)
    fresh.config.node.name = in_effect_.node.name;
  keep_running_listener(fresh, fresh.config.huggingface, in_effect_.huggingface);
  keep_running_listener(fresh, fresh.config.objects, in_effect_.objects);
  ConfigResult next = fresh;
  next.config = with_reloadable_values(in_effect_, fresh.config);
  mirror::UpstreamConfig upstream;
  KeyRing keys;
  try {
    upstream = upstream_settings(next);
    keys = cluster_keys(next);
  } catch (const StartError& error) {
    return {ReloadOutcome::invalid, error.what(), {}};
  }
  ops::ReloadResult result =
      judge_key_change(network_.key_names(), names_of(keys), gossip_.members(), force);
  if (result.outcome != ReloadOutcome::done) return result;
  for (const std::string& warning : result.warnings) logger(LogModule::config).warn("{}", warning);
  log_warnings(fresh);
  for (const ConfigChange& change : config_changes(in_effect_, next.config))
    result.changed.push_back(ConfigNote{{}, change.key, change.what}.to_string());
  if (network_.key_names() != names_of(keys) &&
      in_effect_.cluster.key_files == next.config.cluster.key_files)
    result.changed.emplace_back("cluster.key_files: the keys changed");

  in_effect_ = std::move(next.config);
  content_.upstream().reconfigure(std::move(upstream));
  content_.objects().reconfigure(in_effect_);
  network_.set_keys(keys);
  set_log_levels(in_effect_.log.level, in_effect_.log.modules);
  network_.links().set_rates(in_effect_);

  SecretFiles files = inspect_secret_files(in_effect_);
  report_files(files, fresh, result);
  report_pending(fresh, result);
  report_new_warnings(last_, fresh, result);
  files_ = std::move(files);
  last_ = std::move(fresh);
  return result;
}

void Reloader::report_files(const SecretFiles& files, const ConfigResult& fresh,
                            ops::ReloadResult& result) const {
  for (const auto& [key, file] : files) {
    const auto before = files_.find(key);
    if (before != files_.end() && before->second.path == file.path &&
        before->second.fingerprint != file.fingerprint)
      result.changed.push_back(ConfigNote{{}, key, file.path + " changed"}.to_string());
    // A file that the daemon has started without, such as an optional Secret, is only a warning.
    const auto first = files_at_start_.find(key);
    if (file.fingerprint.empty() && first != files_at_start_.end() &&
        first->second.problems == file.problems)
      continue;
    for (const std::string& problem : file.problems)
      result.not_applied.push_back(ConfigNote{fresh.place_of(key), key, problem}.to_string());
  }
}

void Reloader::report_pending(const ConfigResult& fresh, ops::ReloadResult& result) const {
  for (const ConfigChange& change : config_changes(in_effect_, fresh.config)) {
    const bool is_set = fresh.places.contains(change.key);
    const ConfigNote note{is_set ? fresh.place_of(change.key) : fresh.file, change.key,
                          change.what + ", which needs a restart of waggled"};
    result.not_applied.push_back(note.to_string());
  }
}

}  // namespace waggle::node
