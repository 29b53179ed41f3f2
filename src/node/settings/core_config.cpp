// Configuration keys mapped to the fields of DistributorConfig.
#include "node/settings/core_config.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <string>
#include <variant>

namespace waggle::node {
namespace {

/// The prefetch settings have peerd's meaning: `prefetch_workers` requests of `prefetch_chunk`
/// bytes in flight. Returns that volume in extents.
std::uint32_t extents_ahead(const Config::Mirror& mirror) {
  constexpr std::uint64_t extents_max = 16;
  const std::uint64_t chunk = std::min<std::uint64_t>(mirror.prefetch_chunk, limits::extent_bytes);
  const std::uint64_t bytes = chunk * std::min<std::uint64_t>(mirror.prefetch_workers, 1024);
  return static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(bytes / limits::extent_bytes, 1, extents_max));
}

gossip::BroadcastMode broadcast_mode(const std::string& name) {
  if (name == "relay") return gossip::BroadcastMode::relay;
  if (name == "unicast") return gossip::BroadcastMode::unicast;
  if (name == "multicast") return gossip::BroadcastMode::multicast;
  return gossip::BroadcastMode::automatic;
}

}  // namespace

std::vector<JoinHint> join_hints(const Config& config) {
  std::vector<JoinHint> hints;
  for (const auto& entry : config.cluster.join)
    hints.push_back(std::get<JoinHint>(parse_join_hint(entry)));
  return hints;
}

DistributorConfig core_config(const Config& config, std::uint64_t disk_total_bytes) {
  DistributorConfig core;
  core.gossip.cluster_name = config.cluster.name;
  core.gossip.name = config.node.name;
  core.gossip.zone = config.node.zone;
  core.gossip.packet_bytes = config.cluster.packet_bytes;
  core.gossip.broadcast = broadcast_mode(config.cluster.broadcast);
  const std::vector<JoinHint> hints = join_hints(config);
  core.gossip.join_by_multicast = std::any_of(hints.begin(), hints.end(), [](const auto& hint) {
    return hint.kind == JoinHint::Kind::multicast;
  });
  core.exchange.cluster_name = config.cluster.name;
  core.exchange.upstream_allowed = config.mirror.on_miss == "fetch";
  core.exchange.reports_sent_blocks = true;
  core.exchange.sends_status = true;
  core.exchange.link_rate = config.transfer.link_rate;
  core.exchange.relays = config.transfer.relay;
  core.exchange.zones_use_origin = config.transfer.cross_zone == "origin";
  core.exchange.mesh_members = config.transfer.mesh_members;
  core.exchange.extents_ahead_max = extents_ahead(config.mirror);
  core.exchange.in_flight_per_host = static_cast<std::uint32_t>(config.upstream.in_flight_per_host);
  core.inventory.quota_bytes = config.cache.max_bytes.resolve(disk_total_bytes);
  core.inventory.block_bytes = 4 * limits::KiB;
  core.inventory.disks = {{config.cache.min_free.resolve(disk_total_bytes)}};
  core.inventory.double_copy_max = config.cache.containerd_own_copy;
  return core;
}

}  // namespace waggle::node
