// Reloads the settings that can change at run time, for SIGHUP and `waggle reload`: log level,
// transfer rates, upstream registries and cluster keys.
#pragma once

#include "node/config/config.hpp"
#include "ops/http_api.hpp"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::gossip {
class Gossip;
}
namespace waggle::mirror {
class UpstreamDriver;
}

namespace waggle::node {

class PeerNetwork;

/// Reads the configuration again.
using ConfigLoader = std::function<ConfigResult()>;

class Reloader {
 public:
  /// @param key_files  those of the running configuration
  /// @param gossip, network, upstream  must outlive the object
  Reloader(ConfigLoader loader, std::vector<std::string> key_files, const gossip::Gossip& gossip,
           PeerNetwork& network, mirror::UpstreamDriver& upstream)
      : loader_(std::move(loader)),
        key_files_(std::move(key_files)),
        gossip_(gossip),
        network_(network),
        upstream_(upstream) {}

  /// Applies all of the new settings or none.
  /// @param force  apply them even if the new keys cut off live members
  [[nodiscard]] ops::ReloadResult reload(bool force);
  /// The files from which the keys in use were read.
  [[nodiscard]] const std::vector<std::string>& key_files() const { return key_files_; }

 private:
  ConfigLoader loader_;
  std::vector<std::string> key_files_;
  const gossip::Gossip& gossip_;
  PeerNetwork& network_;
  mirror::UpstreamDriver& upstream_;
};

}  // namespace waggle::node
