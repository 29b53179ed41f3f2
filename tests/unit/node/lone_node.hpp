// A distributor that is the only member of its cluster, for tests of the code around the core.
#pragma once

#include "base/crypto/keys.hpp"
#include "base/crypto/sha256.hpp"
#include "node/core/distributor.hpp"
#include "unit/identity_of.hpp"

#include <cstdint>
#include <string_view>

namespace waggle::testing {

inline Digest digest_named(std::string_view name) { return sha256_of(as_bytes(name)); }

inline node::DistributorConfig lone_node_config() {
  SeededRandomSource random(1);
  node::DistributorConfig config;
  config.gossip.name = "n1";
  config.gossip.keys = {ClusterKey::generate(random)};
  config.gossip.advertise = {*Endpoint::parse("127.0.0.1:7947")};
  config.inventory.quota_bytes = 100'000'000;
  return config;
}

struct LoneNode {
  Identity identity = identity_of(1);
  SeededRandomSource random{2};
  node::Distributor distributor{lone_node_config(), identity, random, TimePoint{}};
};

}  // namespace waggle::testing
