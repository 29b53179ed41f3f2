// Collects what the daemon's parts know, starts the probes, and waits for them.
#include "control/admin/doctor_driver.hpp"

#include "control/admin/key_views.hpp"
#include "control/doctor/examination_driver.hpp"
#include "control/doctor/machine_facts_driver.hpp"
#include "control/doctor/peer_probes_driver.hpp"
#include "control/doctor/probe_plan.hpp"
#include "control/doctor/upstream_probes_driver.hpp"
#include "control/reports/disk_views_driver.hpp"
#include "control/reports/status_views.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/settings/machine_check_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/store/data_store_driver.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

void add_cluster_facts(const Doctor::Deps& deps, const std::vector<gossip::Member>& members,
                       ops::DoctorFacts& facts) {
  const TimePoint now = deps.core.now();
  const gossip::Member& self = *std::ranges::find(members, true, &gossip::Member::is_self);
  facts.rotation =
      rotation_view(deps.network.key_names(), members, now - deps.network.keys_changed_at());
  for (const auto& clone : clone_views(now, deps.core.distributor().gossip(), self.id)) {
    facts.clones.push_back(
        {clone.name, clone.address, clone.other_address, clone.other_name, clone.is_self});
  }
  for (const auto& join :
       deps.network.join_attempts().rejected(now, deps.network.keys(), facts.cluster_name)) {
    // The rotation check covers live members.
    const bool is_member = std::ranges::any_of(members, [&](const gossip::Member& member) {
      return gossip::is_live(member.state) && std::ranges::count(member.endpoints, join.from) > 0;
    });
    if (is_member) continue;
    facts.rejected_joins.push_back({join.from.to_string(), join.has_known_key, join.is_multicast});
  }
}

void add_network_facts(const Doctor::Deps& deps, const std::vector<gossip::Member>& members,
                       ops::DoctorFacts& facts) {
  for (const ConfigNote& note : awaited_binds(deps.config))
    facts.awaited_binds.push_back(note.to_string());
  for (const gossip::Member& member : members) {
    const auto path = deps.network.path_to(member);
    if (!path) continue;
    facts.sessions.push_back({member.name, path->address,
                              path->is_fallback ? member.endpoints.front().to_string() : ""});
  }
}

void add_cache_disk_facts(const Doctor::Deps& deps, ops::DoctorFacts& facts) {
  const Inventory& inventory = deps.core.inventory();
  facts.disks_total_bytes = deps.store.total_bytes();
  for (const auto& [id, volume] : deps.mounts.all()) {
    if (deps.mounts.is_outdated(id)) facts.outdated_mounts.push_back(volume.record.directory);
    if (!volume.lost.empty() && !volume.record.is_for_copy())
      facts.damaged_mounts.push_back(volume.record.directory);
  }
  if (inventory.disks().count() == 1) return;
  for (const Digest& blob : inventory.holds().pinned()) {
    if (deps.core.is_ready() && !inventory.size_here(blob) && blob != sha256_of({}))
      ++facts.lost_pinned_blobs;
  }
  std::map<std::string, std::uint64_t> replicas;  // by path
  for (const auto& [key, copy] : inventory.catalog().copies()) {
    if (!key.origin && !inventory.disks().is_listed(copy.disk) &&
        inventory.holds().is_replica(key.digest))
      ++replicas[deps.store.disks().at(copy.disk).data_dir()];
  }
  for (const ops::DiskInfo& disk : disk_views(deps.store, inventory))
    facts.disks.push_back({disk, replicas[disk.path]});
}

void add_node_facts(const Doctor::Deps& deps, ops::DoctorFacts& facts) {
  for (const auto& notes : {deps.latest.warnings, named_file_problems(deps.latest)}) {
    for (const ConfigNote& note : notes) facts.config_warnings.push_back(note.to_string());
  }
  facts.hidden_buckets = deps.content.objects().hidden_buckets();
  facts.ready = deps.core.is_ready();
  facts.is_paused = deps.core.is_paused();
  facts.pause_left = deps.core.pause_switch().time_left(deps.core.now());
  facts.min_free_bytes = deps.config.config.cache.min_free.resolve(deps.store.total_bytes());
  add_cache_disk_facts(deps, facts);
  facts.cache_bytes = deps.core.inventory().catalog().disk_bytes();
  facts.cache_max_bytes = deps.core.inventory().catalog().quota_bytes();
}

void start_upstream_probes(const Doctor::Deps& deps, const ProbePlan& plan,
                           UpstreamProbes& probes) {
  probes.probe_registries(plan.registries);
  probes.probe_docker_logins(deps.latest.config.upstream.docker_config);
  // Without a token nothing is sent: a node that serves no models must not contact the Hub.
  if (const std::string token = deps.content.hub().node_caller().authorization; !token.empty()) {
    const Config::HuggingFace& hub = deps.config.config.huggingface;
    probes.probe_hub(hub.endpoint, hub.token_file, token);
  }
  for (const auto& [name, store] : deps.content.objects().stores()) probes.probe_bucket(*store);
}

}  // namespace

Doctor::Doctor(const boost::asio::any_io_executor& executor, const Deps& deps)
    : executor_(executor),
      deps_(deps),
      peers_(std::make_unique<PeerProbes>(executor, deps.config.config.cluster.name,
                                          deps.network.keys(), deps.core)) {}

Doctor::~Doctor() = default;

boost::asio::awaitable<ops::DoctorReport> Doctor::examine(std::vector<Endpoint> ops_endpoints,
                                                          ops::DoctorFacts::Drain drain) {
  const std::vector<gossip::Member> members = deps_.core.distributor().gossip().members();
  const ProbePlan plan = plan_probes(deps_.config.config, deps_.latest.config, members);
  const auto examination = std::make_shared<Examination>(executor_, plan.facts);
  ops::DoctorFacts& facts = examination->facts();
  add_cluster_facts(deps_, members, facts);
  add_network_facts(deps_, members, facts);
  add_node_facts(deps_, facts);
  facts.drain = drain;
  add_machine_facts(deps_.config.config, deps_.latest.config, facts);
  for (const ProbePlan::Member& member : plan.members) {
    if (member.is_alive)
      facts.paths.push_back({member.name, path_mtu_towards(member.endpoints.front())});
  }

  UpstreamProbes upstream(examination, deps_.content.upstream());
  start_upstream_probes(deps_, plan, upstream);
  peers_->start(examination, plan);
  mirror::CallbackGate<void> census(executor_);
  ObjectTableDriver& table = deps_.content.objects().table();
  table.refresh_status([done = census.callback()] { done({}); });
  const DiskSpaces& disks = deps_.core.inventory().disks();
  const DiskStatus disk = disks.status_of(cache::home_disk);
  co_await add_disk_facts(&deps_.store, disk, &facts);
  co_await examination->wait();
  facts.disk_state = to_text(disks.state_of(cache::home_disk));
  facts.is_disk_readable = deps_.core.inventory().disk().is_readable();
  upstream.finish();
  (void)co_await census.wait(std::chrono::steady_clock::time_point::max());
  const objects::TableStatus status = table.status();
  facts.objects = {status.objects,   status.replicas,
                   status.lost,      status.under_replicated,
                   status.misplaced, deps_.core.inventory().holds().damaged_replica_count(),
                   status.is_synced};

  ops::DoctorReport report;
  report.findings = ops::diagnose(facts);
  for (const Endpoint& endpoint : ops_endpoints) report.listeners.push_back(endpoint.to_string());
  for (const Endpoint& endpoint : deps_.content.server().endpoints()) {
    report.mirrors.push_back(endpoint.to_string());
    report.listeners.push_back(endpoint.to_string());
  }
  co_return report;
}

}  // namespace waggle::node
