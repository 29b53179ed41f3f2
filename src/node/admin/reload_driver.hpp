// Reloads the settings that can change at run time, for SIGHUP and `waggle reload`: log level,
// transfer rates, upstream registries and cluster keys.
#pragma once

#include "node/config/config.hpp"
#include "ops/http_api.hpp"

#include <functional>
#include <utility>

namespace waggle::gossip {
class Gossip;
}
namespace waggle::mirror {
class UpstreamDriver;
}

namespace waggle::node {

class PeerNetwork;

/// Reads and validates the configuration again.
using ConfigLoader = std::function<ConfigResult()>;

class Reloader {
 public:
  /// @param running  the configuration of the start
  /// @param gossip, network, upstream  must outlive the object
  Reloader(ConfigLoader loader, ConfigResult running, const gossip::Gossip& gossip,
           PeerNetwork& network, mirror::UpstreamDriver& upstream)
      : loader_(std::move(loader)),
        last_(std::move(running)),
        gossip_(gossip),
        network_(network),
        upstream_(upstream) {}

  /// Applies all of the new settings or none.
  /// @param force  apply them even if the new keys cut off live members
  [[nodiscard]] ops::ReloadResult reload(bool force);
  /// The configuration that was applied last; only its reloadable settings are in effect.
  [[nodiscard]] const ConfigResult& last() const { return last_; }

 private:
  ConfigLoader loader_;
  ConfigResult last_;
  const gossip::Gossip& gossip_;
  PeerNetwork& network_;
  mirror::UpstreamDriver& upstream_;
};

}  // namespace waggle::node
