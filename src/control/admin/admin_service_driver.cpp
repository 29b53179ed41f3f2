// Completes the views of the core with what the other parts know.
#include "control/admin/admin_service_driver.hpp"

#include "control/admin/key_views.hpp"
#include "control/commands/cluster_commands_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/reports/disk_views_driver.hpp"
#include "control/reports/status_views.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/activity/activity_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/names/name_doubts_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/objects/buckets/object_table_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/store/data_store_driver.hpp"
#include "objects/api/object_reads_driver.hpp"

#include <algorithm>
#include <charconv>
#include <unordered_map>
#include <utility>

namespace waggle::node {
namespace {

/// A request looks at no more local objects than this for the names of blobs.
constexpr std::size_t named_objects_max = 20'000;
constexpr std::size_t lost_objects_max = 100;

}  // namespace

AdminService::AdminService(const boost::asio::any_io_executor& executor, const Deps& deps,
                           const NodeId& self, ConfigLoader loader, std::function<void()> drain)
    : config_(deps.config),
      core_(deps.core),
      store_(deps.store),
      content_(deps.content),
      network_(deps.network),
      jobs_(deps.jobs),
      content_jobs_(deps.content_jobs),
      commands_(deps.commands),
      metrics_(deps.metrics),
      self_(self),
      reloader_(std::move(loader), config_, core_.distributor().gossip(), network_, content_),
      doctor_(executor,
              {config_, reloader_.last(), core_, store_, content_, network_, jobs_.mounts()}),
      drain_(store_.writer(), core_, content_.objects().table(), config_.config.node.data_dir,
             std::move(drain)) {}

bool AdminService::live() const { return core_.is_turning(); }

bool AdminService::ready() const { return core_.is_ready(); }

ops::StatusInfo AdminService::status() {
  ops::StatusInfo status = status_view(core_.now(), core_.distributor(), self_);
  status.version = WAGGLE_VERSION;
  status.name = config_.config.node.name;
  status.zone = core_.distributor().gossip().find(core_.distributor().self())->zone;
  status.cluster = valid_utf8(config_.config.cluster.name);
  status.data_dir = config_.config.node.data_dir;
  status.listeners = {{"mirror", {}}, {"huggingface", {}}, {"objects", {}}};
  for (const Endpoint& endpoint : content_.server().endpoints())
    status.listeners["mirror"].push_back(endpoint.to_string());
  for (const Endpoint& endpoint : content_.hub().server().endpoints())
    status.listeners["huggingface"].push_back(endpoint.to_string());
  for (const Endpoint& endpoint : content_.objects().server().endpoints())
    status.listeners["objects"].push_back(endpoint.to_string());
  status.traffic = content_.activity_driver().traffic();
  status.ready = ready();
  status.draining = core_.is_draining() || drain_.is_active();
  status.disk_free_bytes = store_.free_bytes();
  status.disks = disk_views(store_, core_.inventory());
  status.keys = key_views(network_.key_names(), core_.distributor().gossip().members(),
                          network_.links().tcp().sessions_by_key());
  return status;
}

std::vector<ops::MemberInfo> AdminService::members() {
  std::vector<ops::MemberInfo> infos;
  for (const auto& member : core_.distributor().gossip().members()) {
    ops::MemberInfo& info = infos.emplace_back(member_view(member));
    if (const auto path = network_.path_to(member)) {
      info.path = path->address;
      info.is_fallback_path = path->is_fallback;
    }
  }
  return infos;
}

ops::BlobInfo AdminService::describe_blob(const Digest& digest) {
  Distributor& distributor = core_.distributor();
  const TimePoint began = core_.now();
  const IndexEntry indexed{distributor.gossip().content_size(digest),
                           distributor.holders_of(digest)};
  metrics_.count_lookup(!indexed.holders.empty(), core_.now() - began);
  ops::BlobInfo info = blob_view(began, distributor, digest, indexed, config_.config.node.name);
  for (const cache::ImagePin& image : jobs_.pins().images_of(digest))
    info.pinned_by.push_back(image.name.empty() ? "@" + image.root.to_string() : image.name);
  info.source = content_.place_of(digest);
  const ProvenanceStore& provenance = content_.provenance();
  for (const Supplier& supplier : provenance.of(digest).suppliers()) {
    info.provenance.push_back(
        {supplier.place.protocol, supplier.place.name,
         supplier.credential != content::Credential::none,
         supplier.audience_under(provenance.policy()) != Audience::everybody});
  }
  return info;
}

void AdminService::add_names(const std::set<Digest>& digests, std::vector<ops::BlobInfo>& infos) {
  std::unordered_map<Digest, ops::BlobInfo*> unnamed;
  auto info = infos.begin();
  for (const Digest& digest : digests) {
    info->name = content_.activity().names().find(digest);
    if (info->name.empty() && info->pinned) {
      for (const cache::ImagePin& image : jobs_.pins().images_of(digest))
        info->name = std::max(info->name, image.name);
    }
    if (info->name.empty()) unnamed[digest] = &*info;
    ++info;
  }
  // The pieces of local objects arrive by upload or replication, so no client has named them.
  const ObjectTableDriver& table = content_.objects().table();
  std::size_t scanned = 0;
  const auto goes_on = [&] { return !unnamed.empty() && ++scanned < named_objects_max; };
  table.scan(mirror::s3::bucket_space, "", [&](std::string_view bucket, const auto&) {
    table.scan(bucket, "", [&](std::string_view key, const auto& object) {
      for (const content::Piece& piece : object->pieces) {
        if (const auto entry = unnamed.extract(piece.digest))
          entry.mapped()->name = mirror::s3::display_name({std::string(bucket), std::string(key)});
      }
      return goes_on();
    });
    return goes_on();
  });
}

ops::Redaction AdminService::redaction() {
  using Secrecy = ops::Redaction::Secrecy;
  const ProvenanceStore& provenance = content_.provenance();
  const auto secrecy_of = [&provenance, &distributor = core_.distributor()](const Digest& digest) {
    const Provenance& record = provenance.of(digest);
    if (record.empty()) {
      return distributor.known_size(digest) ? Secrecy::secret : Secrecy::unknown;
    }
    if (std::ranges::all_of(record.suppliers(), &Supplier::is_private_publication))
      return Secrecy::personal;
    const bool is_secret = std::ranges::any_of(record.suppliers(), [&](const Supplier& supplier) {
      return supplier.audience_under(provenance.policy()) == Audience::place;
    });
    return is_secret ? Secrecy::secret : Secrecy::open;
  };
  return {provenance.policy(), secrecy_of};
}

ops::ContentInfo AdminService::content(const ops::Redaction& redact) {
  const TimePoint now = core_.now();
  const std::set<Digest> digests = local_digests(core_.distributor());
  std::vector<ops::BlobInfo> infos;
  for (const Digest& digest : digests)
    infos.push_back(blob_view(now, core_.distributor(), digest, {}, {}));
  add_names(digests, infos);
  return content_view(redact(std::move(infos)));
}

std::vector<ops::BlobInfo> AdminService::blobs() {
  std::vector<ops::BlobInfo> infos;
  const auto names = content_.names();
  const std::set<Digest> digests = local_digests(core_.distributor());
  for (const Digest& digest : digests) {
    infos.push_back(describe_blob(digest));
    if (const auto known = names.find(digest); known != names.end())
      infos.back().names = known->second;
  }
  add_names(digests, infos);
  return infos;
}

std::optional<ops::BlobInfo> AdminService::blob(std::string_view digest) {
  const auto parsed = Digest::parse(digest);
  if (!parsed) return std::nullopt;
  std::vector<ops::BlobInfo> infos = {describe_blob(*parsed)};
  ops::BlobInfo& info = infos.front();
  info.names = content_.names()[*parsed];
  const auto swarms = core_.distributor().exchange().swarms();
  const bool in_progress = std::any_of(
      swarms.begin(), swarms.end(), [&](const auto& swarm) { return swarm.key.digest == *parsed; });
  if (info.holders.empty() && info.have_bytes == 0 && !in_progress) return std::nullopt;
  add_names({*parsed}, infos);
  return info;
}

std::vector<ops::SwarmInfo> AdminService::swarms() {
  return swarm_views(core_.distributor().exchange(),
                     content_.activity().downloads()->swarm_infos());
}

std::vector<ops::DownloadInfo> AdminService::reads() {
  return content_.activity().downloads()->read_infos();
}

ops::HistoryInfo AdminService::history() { return content_.activity_driver().history(); }

std::vector<ops::Event> AdminService::recent() { return content_.activity().events().after(0); }

ops::ObjectsInfo AdminService::objects() {
  const ObjectTableDriver& table = content_.objects().table();
  std::vector<std::string> local_buckets;
  table.scan(mirror::s3::bucket_space, "", [&](std::string_view name, const auto&) {
    local_buckets.emplace_back(name);
    return true;
  });
  ops::ObjectsInfo info =
      objects_view(reloader_.last().config.objects.buckets, local_buckets, table.status());
  for (const Endpoint& endpoint : content_.objects().server().endpoints())
    info.listeners.push_back(endpoint.to_string());
  info.damaged_here = core_.inventory().holds().damaged_replica_count();
  if (info.lost > 0) info.lost_objects = table.lost(std::min(info.lost, lost_objects_max));
  return info;
}

boost::asio::awaitable<void> AdminService::refresh_objects(boost::asio::any_io_executor executor) {
  mirror::CallbackGate<void> gate(executor);
  content_.objects().table().refresh_status([done = gate.callback()] { done({}); });
  (void)co_await gate.wait(std::chrono::steady_clock::time_point::max());
}

std::string AdminService::metrics() {
  ops::CoreLevels levels = core_levels(core_.now(), core_.distributor());
  levels.holdings = core_.distributor().holdings();
  levels.holdings.merge(content_.holdings());
  const objects::TableStatus table = content_.objects().table().status();
  levels.name_records = content_.name_table().records().counts();
  levels.objects_synced = table.is_synced;
  levels.objects_lost = table.lost;
  levels.objects_under_replicated = table.under_replicated;
  levels.objects_misplaced = table.misplaced;
  levels.replica_bytes = table.bytes_here;
  std::set<std::string> counted;
  for (const auto& [id, volume] : jobs_.mounts().all()) {
    if (volume.record.kind.empty()) continue;
    ++levels.mounts;
    levels.mounts_damaged += volume.lost.empty() ? 0 : 1;
    for (const SnapshotPtr& snapshot : volume.snapshots)
      levels.mounted_bytes += counted.insert(snapshot->id()).second ? snapshot->bytes : 0;
  }
  levels.jobs_running = content_jobs_.table().running_count();
  for (const ops::DiskInfo& disk : disk_views(store_, core_.inventory())) {
    if (!disk.is_listed) continue;
    for (const DiskState state : disk_states)
      levels.cache_disk_states.emplace_back(disk.path, to_text(state),
                                            to_text(state) == disk.state);
    const std::string_view missing = to_text(DiskState::missing);
    levels.cache_disk_states.emplace_back(disk.path, missing, missing == disk.state);
  }
  metrics_.set_levels(levels);
  metrics_.set_clients(content_.server().client_stats());
  return metrics_.expose();
}

boost::asio::awaitable<void> AdminService::run_doctor(boost::asio::any_io_executor /*executor*/,
                                                      std::vector<Endpoint> ops_endpoints) {
  using Drain = ops::DoctorFacts::Drain;
  Drain drain = drain_.is_done() ? Drain::done : Drain::running;
  if (!drain_.is_active()) drain = Drain::none;
  doctor_report_ = co_await doctor_.examine(std::move(ops_endpoints), drain);
}

boost::asio::awaitable<std::string> AdminService::cancel_drain() {
  std::string problem = co_await drain_.cancel();
  if (problem.empty()) content_jobs_.doubts().withdraw_drained();
  co_return problem;
}

boost::asio::awaitable<void> AdminService::wait_until_removable() {
  return jobs_.wait_until_removable();
}

boost::asio::awaitable<bool> AdminService::wait_for_command(const ops::ApiRequest& request,
                                                            std::optional<int> pid) {
  const std::string_view id = request.path.substr(request.path.rfind('/') + 1);
  std::uint64_t number = 0;
  std::from_chars(id.data(), id.data() + id.size(), number, 16);
  if (pid && request.parameter("watch") == "true") commands_.watch_caller(number, request, *pid);
  return commands_.wait_for_end(number, CommandSender::query_interval);
}

ops::CacheChange AdminService::remove_blob(std::string_view digest) {
  return jobs_.remove_blob(*Digest::parse(digest));
}

ops::CacheChange AdminService::collect_garbage() { return jobs_.collect_garbage(); }

std::string AdminService::start_verify(std::string_view digest) {
  return jobs_.start_verify(digest);
}

ops::VerifyInfo AdminService::verify() { return jobs_.verify_info(); }

std::string AdminService::start_warm(std::string_view image, bool pin) {
  return content_jobs_.start({Verb::warm, std::string(image), pin}, {}).refusal;
}

std::string AdminService::unpin(std::string_view image) {
  return content_jobs_.start({Verb::unpin, std::string(image)}, {}).refusal;
}

std::vector<ops::WarmInfo> AdminService::warm() { return content_jobs_.warm_infos(); }

ops::CommandStart AdminService::start_command(const ops::NodeCommand& command,
                                              std::string_view authorization) {
  return commands_.start(command, authorization);
}

std::optional<ops::CommandInfo> AdminService::command(std::uint64_t id) {
  return commands_.find(id);
}

}  // namespace waggle::node
