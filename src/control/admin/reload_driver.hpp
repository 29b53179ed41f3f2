// Reloads the settings that can change at run time, for SIGHUP and `waggle reload`: log level,
// transfer rates, upstream registries, backed buckets, grants, cluster keys and secret files.
#pragma once

#include "config/config.hpp"
#include "node/settings/secret_files_driver.hpp"
#include "ops/http_api.hpp"

#include <functional>

namespace waggle::gossip {
class Gossip;
}

namespace waggle::node {

class ContentPath;
class PeerNetwork;

/// Reads and validates the configuration again.
using ConfigLoader = std::function<ConfigResult()>;

class Reloader {
 public:
  /// @param running  the configuration of the start
  /// @param gossip, network, content  must outlive the object
  Reloader(ConfigLoader loader, ConfigResult running, const gossip::Gossip& gossip,
           PeerNetwork& network, ContentPath& content);

  /// Applies all of the reloadable settings or none, and logs the outcome. The files with secrets
  /// are read again in either case.
  /// @param force  apply them even if the new keys cut off live members
  [[nodiscard]] ops::ReloadResult reload(bool force);
  /// The configuration that was applied last; only its reloadable settings are in effect.
  [[nodiscard]] const ConfigResult& last() const { return last_; }

 private:
  [[nodiscard]] ops::ReloadResult apply(ConfigResult fresh, bool force);
  /// Adds what has changed in the files since the last reload, and what cannot be used.
  void report_files(const SecretFiles& files, const ConfigResult& fresh,
                    ops::ReloadResult& result) const;
  /// Adds the keys that differ from those in effect.
  void report_pending(const ConfigResult& fresh, ops::ReloadResult& result) const;

  ConfigLoader loader_;
  ConfigResult last_;
  Config in_effect_;
  bool has_default_name_;
  SecretFiles files_at_start_;
  SecretFiles files_;  ///< at the last reload
  const gossip::Gossip& gossip_;
  PeerNetwork& network_;
  ContentPath& content_;
};

}  // namespace waggle::node
