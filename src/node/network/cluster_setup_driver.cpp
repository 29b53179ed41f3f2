// Resolves key files, bind entries and advertised addresses.
#include "node/network/cluster_setup_driver.hpp"

#include "node/settings/core_config.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/address_driver.hpp"

#include <utility>

namespace waggle::node {

ClusterSetup resolve_cluster_setup(const ConfigResult& config) {
  const Config::Cluster& cluster = config.config.cluster;
  KeyRing keys = cluster_keys(config);
  std::vector<Endpoint> bound = bind_endpoints(config, "cluster.bind", cluster.bind);
  // The default group needs a port and an IP family, also before the interface is there.
  if (bound.empty()) bound.push_back({{}, port_of_bind(cluster.bind.front())});
  const std::vector<JoinHint> hints = join_hints(config.config);
  std::vector<Endpoint> groups = multicast_groups(hints, cluster.broadcast == "multicast", bound);
  AddressWatch::Settings watch;
  watch.bind = cluster.bind;
  for (const JoinHint& hint : hints) {
    if (hint.kind == JoinHint::Kind::address || hint.kind == JoinHint::Kind::multicast)
      watch.seeds.push_back({hint.endpoint});
  }
  for (const auto& entry : cluster.advertise) {
    const auto endpoint = Endpoint::parse(entry);
    if (!endpoint) fail_key(config, "cluster.advertise", "'" + entry + "' is not address:port");
    watch.advertise.push_back(*endpoint);
  }
  return {std::move(keys), std::move(groups), AddressWatch(std::move(watch))};
}

}  // namespace waggle::node
