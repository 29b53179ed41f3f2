// Copies the core's state into the structs of the ops module.
#include "control/reports/status_views.hpp"

#include "transfer/swarm/scope.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace waggle::node {
namespace {

/// Times of last use up to this one are not real: restore_catalog assigns them to keep an order.
constexpr TimePoint recovered_use_max{std::chrono::milliseconds(1)};

std::string_view state_text(gossip::MemberState state) {
  switch (state) {
    case gossip::MemberState::alive:
      return "alive";
    case gossip::MemberState::suspect:
      return "suspect";
    case gossip::MemberState::faulty:
      return "faulty";
    case gossip::MemberState::left:
      return "left";
  }
  return "unknown";
}

std::string version_text(const gossip::Member& member) {
  return std::to_string(member.version_min) + "-" + std::to_string(member.version_max);
}

}  // namespace

ops::MemberInfo member_view(const gossip::Member& member) {
  ops::MemberInfo info;
  info.id = member.id.to_string();
  info.name = member.name;
  info.zone = member.zone;
  info.state = state_text(member.state);
  info.version = version_text(member);
  info.compatible = member.compatible;
  for (const auto& endpoint : member.endpoints) info.addresses.push_back(endpoint.to_string());
  info.incarnation = member.incarnation;
  info.draining = member.draining;
  for (const KeyName name : {member.keys.seals, member.keys.opens}) {
    if (name != 0) info.keys.push_back(waggle::to_text(name));
  }
  info.is_self = member.is_self;
  return info;
}

std::vector<ops::CloneInfo> clone_views(TimePoint now, const gossip::Gossip& gossip,
                                        const NodeId& self) {
  std::vector<ops::CloneInfo> infos;
  for (const auto& seen : gossip.clones(now)) {
    infos.push_back({seen.id.to_string(), member_name(gossip, seen.id), seen.at.to_string(),
                     seen.other.to_string(), seen.other_name, seen.id == self});
  }
  return infos;
}

std::vector<ops::SwarmInfo> swarm_views(const transfer::Exchange& exchange,
                                        const std::map<SwarmId, ops::DownloadInfo>& downloads) {
  std::map<std::pair<Digest, std::string>, const ops::DownloadInfo*> by_key;
  for (const auto& [id, download] : downloads) {
    if (const auto swarm = exchange.status(id))
      by_key[{swarm->key.digest, swarm->key.origin}] = &download;
  }
  std::vector<ops::SwarmInfo> infos;
  for (const auto& swarm : exchange.swarms()) {
    // It only listens for a segment.
    if (!swarm.size && transfer::is_provisional(swarm.key.origin)) continue;
    infos.push_back({swarm.key.digest.to_string(), transfer::server_of(swarm.key.origin),
                     swarm.size, swarm.have_bytes, swarm.peers, swarm.readers, swarm.proven});
    const auto found = by_key.find({swarm.key.digest, swarm.key.origin});
    if (found != by_key.end()) infos.back().download = *found->second;
  }
  return infos;
}

ops::ContentInfo content_view(const std::vector<ops::BlobInfo>& blobs) {
  ops::ContentInfo info;
  std::map<std::string_view, ops::ContentGroup> groups;
  for (const ops::BlobInfo& blob : blobs) {
    ops::ContentGroup& group = groups[blob.name];
    if (group.blobs++ == 0) group.name = blob.name;
    group.bytes += blob.have_bytes;
    group.complete = group.complete && blob.complete;
    group.pinned = group.pinned || blob.pinned;
    if (blob.idle_seconds && (!group.idle_seconds || *blob.idle_seconds < *group.idle_seconds))
      group.idle_seconds = blob.idle_seconds;
    info.bytes += blob.have_bytes;
  }
  info.blobs = blobs.size();
  info.names = groups.size();
  for (auto& [name, group] : groups) info.largest.push_back(std::move(group));
  std::ranges::sort(info.largest, [](const auto& a, const auto& b) {
    return a.bytes != b.bytes ? a.bytes > b.bytes : a.name < b.name;
  });
  info.largest.resize(std::min(info.largest.size(), content_groups_max));
  return info;
}

ops::CoreLevels core_levels(TimePoint now, const Distributor& distributor) {
  const gossip::GossipStats gossip = distributor.gossip().stats();
  const transfer::ExchangeStats exchange = distributor.exchange().stats();
  ops::CoreLevels levels;
  levels.alive = gossip.alive;
  levels.cloned_identities = distributor.gossip().clones(now).size();
  levels.suspect = gossip.suspect;
  levels.faulty = gossip.faulty;
  levels.left = gossip.left;
  levels.index_digests = gossip.index_digests;
  levels.index_facts = gossip.index_facts;
  levels.index_bytes = gossip.index_bytes;
  levels.announcement_lag = gossip.announcement_lag;
  levels.gossip_tx_bytes = gossip.tx_bytes;
  levels.gossip_rx_bytes = gossip.rx_bytes;
  levels.gossip_tx_packets = gossip.tx_packets;
  levels.gossip_rx_packets = gossip.rx_packets;
  levels.dropped_unknown_key = gossip.dropped_unknown_key;
  levels.dropped_unauthenticated = gossip.dropped_unauthenticated;
  levels.dropped_replay = gossip.dropped_replay;
  levels.dropped_malformed = gossip.dropped_malformed;
  levels.dropped_over_rate = gossip.dropped_over_rate;
  levels.dropped_unknown_type = gossip.dropped_unknown_type;
  levels.dropped_other = gossip.dropped_other;
  for (const auto& [bytes, packets] : distributor.background_traffic().counts()) {
    levels.background.push_back(
        {std::string(BackgroundTraffic::names.at(levels.background.size())), bytes, packets});
  }
  levels.swarms = exchange.swarms;
  levels.upload_bytes = exchange.upload_bytes + distributor.message_upload_bytes();
  levels.cross_zone_bytes = distributor.cross_zone_bytes();
  levels.relayed_bytes = exchange.relayed_bytes;
  levels.relay_repairs = exchange.relay_repairs;
  levels.relay_failures = exchange.relay_failures;
  levels.hedges_peer = exchange.hedges_peer;
  levels.hedges_upstream = exchange.hedges_upstream;
  for (const DiskState state : disk_states)
    levels.disk_states.emplace_back(to_text(state), state == distributor.inventory().disk_state());
  levels.paused = distributor.pause_switch().is_paused(now);
  levels.claims_granted = exchange.claims.granted;
  levels.claims_waited = exchange.claims.waited;
  levels.claims_takeover = exchange.claims.takeover;
  levels.claims_bypass = exchange.bypasses;
  levels.verify_failures_peer = exchange.verify_failures_peer;
  levels.peer_bans = exchange.bans;
  levels.cache_bytes = distributor.inventory().catalog().bytes();
  levels.other_store_bytes = distributor.inventory().other_store_bytes();
  levels.replicas_damaged = distributor.inventory().holds().damaged_replica_count();
  levels.evictions_quota = distributor.inventory().eviction_count();
  return levels;
}

ops::StatusInfo status_view(TimePoint now, const Distributor& distributor, const NodeId& self) {
  const gossip::Gossip& gossip = distributor.gossip();
  const gossip::GossipStats stats = gossip.stats();
  ops::StatusInfo status;
  status.id = self.to_string();
  status.members_alive = stats.alive;
  status.members_suspect = stats.suspect;
  status.members_faulty = stats.faulty;
  status.members_left = stats.left;
  status.members_incompatible = stats.incompatible;
  status.cluster_version = gossip.cluster_version();
  for (const auto& member : gossip.members()) {
    if (gossip::is_live(member.state)) ++status.protocol_versions[version_text(member)];
  }
  status.cross_zone_bytes = distributor.cross_zone_bytes();
  const transfer::ExchangeStats exchange = distributor.exchange().stats();
  status.link_rate = exchange.link_rate;
  status.link_slow = exchange.is_slow;
  status.index_digests = stats.index_digests;
  status.index_facts = stats.index_facts;
  status.index_root = gossip.index_root();
  status.state_hash = gossip.state_hash();
  status.swarms = distributor.exchange().stats().swarms;
  status.sessions = distributor.session_count();
  status.cache_bytes = distributor.inventory().catalog().bytes();
  status.cache_disk_bytes = distributor.inventory().catalog().disk_bytes();
  status.cache_max_bytes = distributor.inventory().catalog().quota_bytes();
  for (const Digest& digest : distributor.exchange().tainted(now))
    status.tainted.push_back(digest.to_string());
  for (const NodeId& node : distributor.exchange().banned(now))
    status.banned.push_back(member_name(gossip, node));
  status.clones = clone_views(now, gossip, self);
  status.disk_state = to_text(distributor.inventory().disk_state());
  status.paused = distributor.pause_switch().is_paused(now);
  if (const auto left = distributor.pause_switch().time_left(now))
    status.pause_seconds_left = to_seconds(*left);
  status.uptime_seconds = to_seconds(now.time_since_epoch());
  return status;
}

ops::ObjectsInfo objects_view(const std::map<std::string, BucketConfig>& backed,
                              const std::vector<std::string>& local,
                              const objects::TableStatus& table) {
  ops::ObjectsInfo info;
  for (const auto& [name, bucket] : backed) {
    info.backed.push_back({name, bucket.endpoint, bucket.bucket.empty() ? name : bucket.bucket,
                           bucket.region, std::nullopt});
    if (bucket.revalidate) info.backed.back().revalidate_seconds = to_seconds(*bucket.revalidate);
  }
  for (const std::string& name : local) {
    const auto found = table.spaces.find(name);
    const auto usage = found == table.spaces.end() ? objects::SpaceUsage() : found->second;
    info.local.push_back({name, usage.objects, usage.bytes});
  }
  info.synced = table.is_synced;
  info.entries = table.objects;
  info.entries_max = table.objects_max;
  info.tombstones = table.tombstones;
  info.bytes = table.bytes;
  info.memory_bytes = table.memory_bytes;
  info.memory_bytes_max = table.memory_bytes_max;
  info.replicas = table.replicas;
  info.replicas_here = table.replicas_here;
  info.bytes_here = table.bytes_here;
  info.under_replicated = table.under_replicated;
  info.without_live_holder = table.without_live_holder;
  info.lost = table.lost;
  info.misplaced = table.misplaced;
  return info;
}

std::set<Digest> local_digests(const Distributor& distributor) {
  std::set<Digest> digests;
  for (const auto& [key, copy] : distributor.inventory().catalog().copies()) {
    if (!key.origin || !transfer::is_provisional(*key.origin)) digests.insert(key.digest);
  }
  for (const auto& [digest, copy] : distributor.inventory().other_store()) digests.insert(digest);
  return digests;
}

ops::BlobInfo blob_view(TimePoint now, const Distributor& distributor, const Digest& digest,
                        const IndexEntry& indexed, const std::string& own_name) {
  ops::BlobInfo info;
  info.digest = digest.to_string();
  info.size = indexed.size.value_or(0);
  info.size_known = indexed.size.has_value();
  // The fullest local copy counts: the complete one, or the partial one with the most bytes.
  for (const auto& [key, copy] : distributor.inventory().catalog().copies_of(digest)) {
    info.size = copy.size;
    info.size_known = true;
    info.complete = info.complete || !key.origin;
    info.pinned = info.pinned || copy.pinned;
    if (copy.last_use > recovered_use_max) info.idle_seconds = to_seconds(now - copy.last_use);
    info.have_bytes = std::max(info.have_bytes, copy.bytes);
  }
  info.mounted = distributor.inventory().holds().is_mounted(digest);
  if (const auto slice = distributor.inventory().slices().find(digest)) {
    info.size = info.have_bytes = slice->size;
    info.size_known = info.complete = true;
  }
  if (info.have_bytes > 0 || info.complete) info.stores.emplace_back("waggle");
  const auto& other_store = distributor.inventory().other_store();
  if (const auto other = other_store.find(digest); other != other_store.end()) {
    info.size = info.have_bytes = other->second.size;
    info.size_known = info.complete = true;
    info.stores.emplace_back("containerd");
  }
  if (info.complete) info.holders.push_back(own_name);
  for (const NodeId& holder : indexed.holders)
    info.holders.push_back(member_name(distributor.gossip(), holder));
  std::sort(info.holders.begin(), info.holders.end());
  return info;
}

}  // namespace waggle::node
